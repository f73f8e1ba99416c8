# Connections stay open. The active host times out, continues standalone and later resyncs the
# standby.
name: level2/hang-standby
title: The standby hangs, then resumes
level: 2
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
  resync: delta
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
