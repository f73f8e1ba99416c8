# The VM continues on the standby's disk. After the repair it migrates there, and the repaired disk
# gets the blocks that it missed. No process restarts and no client is reset.
name: level2/disk-repaired
title: The active host's disk fails and is repaired
level: 2
beds: [local, sim]
topology:
  quorum: one
workload: reference
steps:
  - { atMs: { from: 0, to: 500 }, fault: break-disk, on: active, forMs: 1s }
converge: duplex
budget: inside
expect:
  boots: 0
  resets: 0
  unserved: 0
  resync: delta
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
