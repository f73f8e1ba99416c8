# It is the running machine that is wrong, and the operator knows: the standby's is kept. It has every input that was answered, and goes on with the sessions.
name: level3/stop-keep-standby
title: Two machines that differ stand still, and the operator keeps the standby's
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
