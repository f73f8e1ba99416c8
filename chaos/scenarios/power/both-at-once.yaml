# They return in random order. The first continues with a grant, and the second resyncs.
name: power/both-at-once
title: Both hosts lose power at once
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    during: unfinished-write
    fault: cut-power
    first: random
    forMs: { from: 200, to: 1000 }
    secondAfterMs: { from: 0, to: 2000 }
converge: duplex
budget: inside
expect:
  intendedOutage: both hosts lose power
  boots: { min: 1, max: 2 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
