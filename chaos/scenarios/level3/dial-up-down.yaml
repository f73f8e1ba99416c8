# The running VM goes to Level 2 and back, twice.
name: level3/dial-up-down
title: The operator changes the level under load
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 300 }
    operator: level
    on: active
    level: 2
  - atMs: { from: 1000, to: 1300 }
    operator: level
    on: active
    level: 3
  - atMs: { from: 2000, to: 2300 }
    operator: level
    on: active
    level: 2
  - atMs: { from: 3000, to: 3300 }
    operator: level
    on: active
    level: 3
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 0
  resets: 0
  unserved: 0
  interruptionMaxMs: { sim: 60, local: 300 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
