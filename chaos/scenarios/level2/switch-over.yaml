# The VM reboots on the peer under load. No claim is needed, and the pair stays redundant.
name: level2/switch-over
title: The operator moves the VM to the other host
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    operator: switch-over
    on: active
converge: duplex
budget: inside
expect:
  boots: 1
  alone: 0
  interruptionMaxMs: { sim: 150, local: 600 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
