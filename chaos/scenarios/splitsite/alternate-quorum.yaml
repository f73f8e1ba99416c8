# The pair moves to the alternate quorum service, which later grants the takeover.
name: splitsite/alternate-quorum
title: The preferred quorum service fails, then the active site
level: 2
beds: [local, sim]
topology: { distance: 150mi, preferred: a, quorum: two, quorumSite: [a, third], quorumRtt: 20ms }
workload: reference
clients: { sites: [b] }
steps:
  - { atMs: { from: 0, to: 500 }, fault: kill-quorum, on: q1, forMs: 5000 }
  - { atMs: 3000, fault: cut-site-power, on: active, forMs: 1500 }
converge: duplex
budget: inside
expect: { boots: 1, alone: 1 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
