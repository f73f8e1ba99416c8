# Fails with `--option appendfsync=everysec`. The primary returns before Sentinel replaces it.
name: redis-sentinel/power-loss
title: Primary and replica lose power
system: redis-sentinel
options: { downAfterMs: 8s }
workload: probe
calmMs: 500ms
steps:
  - atMs: { from: 0, to: 500 }
    fault: cut-power
    first: active
    forMs: 100ms
    secondAfterMs: 500ms
