# Whichever host survives must have the whole log.
name: level3/migrate-and-kill
title: A host crashes during a live migration
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    operator: migrate
    on: active
  - when: { after: injected, plusMs: { from: 0, to: 20 } }
    fault: kill-host
    on: random
converge: service
budget: inside
expect:
  boots: 0
  alone: 1
  resets: 0
  unserved: 0
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
