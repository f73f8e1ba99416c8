# The hosts swap roles under load, with no copy and no claim.
name: level3/migrate
title: The operator migrates the VM three times
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 300 }
    operator: migrate
    on: active
  - atMs: { from: 1000, to: 1300 }
    operator: migrate
    on: active
  - atMs: { from: 2000, to: 2300 }
    operator: migrate
    on: active
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 0
  resets: 0
  unserved: 0
  interruptionMaxMs: { sim: 60, local: 300 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
