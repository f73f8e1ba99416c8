# The host stays down. The standby must take over with every acknowledged write.
name: level2/kill-active
title: The active host crashes under load
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  # From this random time, the kill waits for a write in flight.
  - atMs: { from: 0, to: 500 }
    during: unfinished-write
    fault: kill-host
    on: active
# One host stays down, so only service must recover, not redundancy.
converge: service
budget: inside
deadlineMs: 20000
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
