# Checks safety and recovery. It sets no limit on a time, so that a slow machine passes.
name: smoke/partition-level2
title: The active host is cut off and reconnects
level: 2
beds: [local, sim]
topology:
  preferred: a
workload: short
calmMs: 400ms
scaleFromFailoverMs: 500ms
steps:
  - atMs: 0
    fault: isolate-host
    on: active
    forMs: 600ms
converge: duplex
