# The standby continues from memory, and no client loses its connection.
name: splitsite/150-miles-level3
title: The active host crashes in lockstep, 150 miles from its standby
level: 3
beds: [local, sim]
topology: { distance: 150mi, preferred: a, quorum: one }
workload: reference
clients: { sites: [a] }
steps:
  - { atMs: { from: 0, to: 500 }, fault: restart-host, on: active, forMs: 1000 }
converge: duplex
budget: inside
expect: { boots: 0, resets: 0 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
