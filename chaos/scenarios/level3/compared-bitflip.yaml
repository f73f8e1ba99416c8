# Like bitflip-standby, but each reply waits until both machines agree.
name: level3/compared-bitflip
title: A bit flips while outputs are compared
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
  release: compared
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: memory-bitflip
    on: random
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 0
  resets: 0
  unserved: 0
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
