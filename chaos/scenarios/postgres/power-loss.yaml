# Fails with `--option synchronousCommit=off`.
name: postgres/power-loss
title: Primary and standby lose power
system: postgres
workload: probe
calmMs: 500ms
steps:
  - atMs: { from: 0, to: 500 }
    fault: cut-power
    first: active
    forMs: 100ms
    secondAfterMs: 500ms
