# The standby boots the VM at the other site. The clients stay at site a.
name: splitsite/150-miles-level2
title: The active host crashes, 150 miles from its standby
level: 2
beds: [local, sim]
topology: { distance: 150mi, preferred: a, quorum: one }
workload: reference
clients: { sites: [a] }
steps:
  - { atMs: { from: 0, to: 500 }, fault: restart-host, on: active, forMs: 1000 }
converge: duplex
budget: inside
expect: { boots: 1, resync: delta }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
