# The standby and the quorum service are two of three votes, so the standby is the elected host.
name: splitsite/quorum-link-then-site-loss
title: The active site loses its quorum link, then its power
level: 2
beds: [local, sim]
topology: { distance: 30mi, preferred: a }
workload: reference
clients: { sites: [b] }
steps:
  - { atMs: { from: 0, to: 500 }, fault: blackhole-link, on: a, channels: [quorum], forMs: 4000 }
  - { atMs: 2500, fault: cut-site-power, on: site-a, forMs: 1500 }
converge: duplex
budget: inside
expect: { boots: 1, alone: 1 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
