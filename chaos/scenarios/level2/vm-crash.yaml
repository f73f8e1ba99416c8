# The VM reboots from the mirrored disk. Connections are reset, but no acknowledged write is lost.
name: level2/vm-crash
title: The guest crashes on a healthy host
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: crash-guest
    on: active
converge: duplex
budget: inside
expect:
  boots: 1
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
