# The standby stays down. The active host gets a grant and continues standalone after a brief pause.
name: level2/kill-standby
title: The standby crashes under load
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    during: unfinished-write
    fault: kill-host
    on: standby
converge: service
budget: inside
expect:
  boots: 0
  alone: 1
  # The protocol needs 5 to 45 ms, plus 200 ms if a closed path goes unnoticed.
  interruptionMaxMs: { sim: 300, local: 600 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
