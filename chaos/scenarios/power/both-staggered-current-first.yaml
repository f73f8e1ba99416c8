# The standby fails first. The other host was standalone, so it can boot by itself and later resyncs
# its peer.
name: power/both-staggered-current-first
title: Both hosts lose power; the current one returns first
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: restart-host
    on: standby
    forMs: { from: 3000, to: 4000 }
  - when: { after: injected, plusMs: { from: 400, to: 800 } }
    during: unfinished-write
    fault: restart-host
    on: active
    forMs: { from: 300, to: 1000 }
converge: duplex
budget: inside
expect:
  intendedOutage: both hosts lose power
  boots: 1
  alone: 1
  resync: delta
  mustNotBoot: [1]
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
