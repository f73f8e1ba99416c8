# Commits that have not reached site b are lost with site a.
name: postgres/async-site-loss
title: An asynchronous standby loses writes
system: postgres
options:
  replication: async
topology:
  rtt: 80ms
steps:
  - atMs: { from: 0, to: 500 }
    fault: cut-site-power
    on: active
expect:
  violations: [durability, linearizability]
