# The standby continues from memory after the failure timeout. The old host resumes with queued
# input and output: clients must get no duplicate or new reply from it.
name: level3/hang-active
title: The active host hangs, then resumes
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    during: unfinished-write
    fault: pause-host
    on: active
    forMs: { from: 1000, to: 3000 }
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 1
  resets: 0
  unserved: 0
  resync: delta
  interruptionMaxMs: { sim: 300, local: 600 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
