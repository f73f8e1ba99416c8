# Lockstep does not depend on the service, so clients are unaffected.
name: level3/kill-quorum
title: The quorum service crashes and restarts
level: 3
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
  resets: 0
  unserved: 0
  interruptionMaxMs: { sim: 60, local: 300 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
