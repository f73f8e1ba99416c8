# The peer continues standalone and runs a full resync.
name: resync/blank-disk
title: A host returns with a blank disk
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: blank-disk
    on: random
    forMs: { from: 200, to: 1000 }
converge: duplex
budget: inside
expect:
  boots: { min: 0, max: 1 }
  alone: 1
  resync: full
  mustNotBoot: [1]
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
