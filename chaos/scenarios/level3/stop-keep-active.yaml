# As bitflip-standby, but the policy trusts neither machine: both stand still, and nothing more is answered until an operator says that the running one is kept.
# It goes on with its sessions, and the other host is given its copy and its memory.
name: level3/stop-keep-active
title: Two machines that differ stand still, and the operator keeps the running one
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
