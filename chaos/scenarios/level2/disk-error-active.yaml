# The VM keeps running on its host and uses the standby's disk until its own is repaired.
name: level2/disk-error-active
title: The active host's disk fails
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: break-disk
    on: active
    how: write-error
    restart: false
    forMs: { from: 1000, to: 2000 }
converge: duplex
budget: inside
expect:
  boots: 0
  resets: 0
  unserved: 0
  interruptionMaxMs: 300
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
