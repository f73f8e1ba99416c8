# The VM moves off the host if necessary, and the peer becomes standalone at once.
name: level2/drain
title: The operator drains a host
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    operator: drain
    on: random
converge: service
budget: inside
expect:
  boots: { min: 0, max: 1 }
  alone: 1
  interruptionMaxMs: { sim: 150, local: 600 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
