# The standby fails first and returns first. It reaches the quorum service but must wait for its
# peer.
name: power/both-staggered-stale-first
title: Both hosts lose power; the stale one returns first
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
    forMs: { from: 1200, to: 1800 }
  - when: { after: injected, plusMs: { from: 400, to: 800 } }
    during: unfinished-write
    fault: restart-host
    on: active
    forMs: { from: 2000, to: 3000 }
converge: duplex
budget: inside
expect:
  intendedOutage: both hosts lose power
  boots: 1
  alone: 1
  resync: delta
  mustNotBoot: [1]
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
