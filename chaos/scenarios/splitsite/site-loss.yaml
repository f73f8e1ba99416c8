# No connection closes, so the standby has to wait for its failure timeout.
name: splitsite/site-loss
title: The active site loses power
level: 2
beds: [local, sim]
topology: { distance: 150mi, preferred: a, quorum: one }
workload: reference
clients: { sites: [b] }
steps:
  - { atMs: { from: 0, to: 500 }, fault: cut-site-power, on: active, forMs: 1500 }
converge: duplex
budget: inside
expect: { boots: 1, resync: delta }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
