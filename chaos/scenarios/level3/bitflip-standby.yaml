# The bit affects no output, so only memory digests reveal it. The standby drops its machine and
# rejoins.
name: level3/bitflip-standby
title: A bit flips in the standby machine's memory
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: memory-bitflip
    on: standby
converge: duplex
budget: inside
expect:
  mismatches: 1
  boots: 0
  alone: 0
  resets: 0
  unserved: 0
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
