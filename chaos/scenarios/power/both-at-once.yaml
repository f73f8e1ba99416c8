# The power of both hosts fails at one instant under load; both copies are current, but for what was on its way. They return one after the other, in
# an order that the seed draws. The first one may go on with a grant, the second one is brought up to date.
name: power/both-at-once
title: Both hosts lose their power at once and return one after the other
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
