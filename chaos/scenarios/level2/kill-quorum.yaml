# The pair elects a survivor in advance and rearms when the service returns. Clients are unaffected.
name: level2/kill-quorum
title: The quorum service crashes and restarts
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: kill-quorum
    forMs: { from: 500, to: 3000 }
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 0
  interruptionMaxMs: { sim: 100, local: 300 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
