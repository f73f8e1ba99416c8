# Checks safety and recovery. It sets no limit on a time, so that a slow machine passes.
name: smoke/crash-level2
title: The active host crashes and restarts
level: 2
beds: [local, sim]
topology:
  preferred: a
workload: short
calmMs: 400ms
scaleFromFailoverMs: 500ms
steps:
  - atMs: 0
    fault: restart-host
    on: active
    forMs: 600ms
converge: duplex
