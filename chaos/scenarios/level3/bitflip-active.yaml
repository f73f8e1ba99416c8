# Two machines cannot tell which is wrong. The active one is kept and copied to the standby, flipped
# bit included. An alert names the entry and page.
name: level3/bitflip-active
title: A bit flips in the active machine's memory
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: memory-bitflip
    on: active
converge: duplex
budget: inside
expect:
  mismatches: 1
  boots: 0
  alone: 0
  resets: 0
  unserved: 0
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
