# The active host keeps running, but must stop serving when its lease ends.
name: splitsite/site-isolation
title: The active site is cut off from both other sites
level: 2
beds: [local, sim]
topology: { distance: 150mi, preferred: a, quorum: one }
workload: reference
clients: { sites: [b] }
steps:
  - { atMs: { from: 0, to: 500 }, fault: isolate-site, on: active, forMs: 1500 }
converge: duplex
budget: inside
expect: { boots: 1, alone: 1 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
