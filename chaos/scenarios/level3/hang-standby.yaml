# Outputs wait until the failure timeout expires and the active host is standalone.
name: level3/hang-standby
title: The standby hangs, then resumes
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
    on: standby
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
