# The active machine is the faulty one. The standby has all acknowledged input and keeps the
# connections.
name: level3/stop-keep-standby
title: A mismatch halts both hosts; the standby is kept
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
  mismatch: stop
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: memory-bitflip
    on: active
  - when: { after: stopped, plusMs: { from: 0, to: 1000 } }
    operator: resolve
    on: random
    keep: standby
converge: duplex
budget: outside
expect:
  intendedOutage: the pair stops until an operator chooses a machine
  boots: 0
  alone: 1
  resets: 0
  unserved: 0
checks: [linearizability, durability, divergence, one-runner, invariants]
