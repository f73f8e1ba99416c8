# The standby may continue from memory only if the join finished. Otherwise it must boot from disk.
name: level3/kill-while-joining
title: The active host crashes while the standby joins
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: restart-host
    on: standby
    forMs: { from: 200, to: 1000 }
  - when: { after: joining, plusMs: { from: 0, to: 60 } }
    fault: kill-host
    on: active
converge: service
budget: inside
expect:
  boots: { min: 0, max: 1 }
  alone: 2
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
