# The standby continues from memory if the change has not reached it, and otherwise boots from disk.
# Reads must stay correct either way.
name: level3/dial-down-and-kill
title: The active host crashes during a change to Level 2
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
  linkDelayMs: 10
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    operator: level
    on: active
    level: 2
  - when: { after: injected, plusMs: { from: 5, to: 20 } }
    fault: kill-host
    on: active
converge: service
budget: inside
expect:
  boots: { min: 0, max: 1 }
  alone: 1
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
