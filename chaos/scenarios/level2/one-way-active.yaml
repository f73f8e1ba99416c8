# The active host could win the quorum grant but would never learn of it, so it must not claim.
name: level2/one-way-active
title: The active host sends but receives nothing
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: blackhole-link
    on: active
    way: in
    forMs: 5000
converge: duplex
budget: inside
expect:
  boots: 1
  alone: 1
  interruptionMaxMs: 1000
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
