# The host stays down. The standby continues from memory, and no operation fails.
name: level3/kill-active
title: The active host crashes; clients stay connected
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    during: unfinished-write
    fault: kill-host
    on: active
converge: service
budget: inside
expect:
  boots: 0
  alone: 1
  resets: 0
  unserved: 0
  interruptionMaxMs: { sim: 60, local: 300 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
