# The pair moves to the other mirror link, and neither host becomes standalone.
name: splitsite/flapping-link
title: One of the two mirror links flaps
level: 2
beds: [local, sim]
topology: { distance: 150mi, preferred: a, quorum: one }
workload: reference
clients: { sites: [a] }
steps:
  - { atMs: { from: 0, to: 500 }, fault: flap-link, on: "a>b/alink0", forMs: 2500 }
converge: duplex
budget: inside
expect: { boots: 0, alone: 0 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
