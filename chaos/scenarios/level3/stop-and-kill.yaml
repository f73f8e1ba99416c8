# The survivor must wait for the operator, even if it could get a grant.
name: level3/stop-and-kill
title: A mismatch halts both hosts, then one crashes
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
  - when: { after: stopped, plusMs: { from: 0, to: 20 } }
    fault: kill-host
    on: random
  - when: { after: host-dead, plusMs: { from: 500, to: 1500 } }
    operator: resolve
    on: other
    keep: other
converge: service
budget: outside
expect:
  intendedOutage: the pair stops until an operator chooses a machine
  boots: 0
  alone: 1
  resets: 0
  unserved: 0
checks: [linearizability, durability, divergence, one-runner, invariants]
