# Nothing is served until the operator chooses. The kept host continues with its connections, and
# the peer resyncs and rejoins.
name: level3/stop-keep-active
title: A mismatch halts both hosts; the active one is kept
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
    on: standby
  - when: { after: stopped, plusMs: { from: 0, to: 1000 } }
    operator: resolve
    on: random
    keep: active
converge: duplex
budget: outside
expect:
  intendedOutage: the pair stops until an operator chooses a machine
  boots: 0
  alone: 1
  resets: 0
  unserved: 0
checks: [linearizability, durability, divergence, one-runner, invariants]
