# The half-copied target must not boot. Service and resync resume when the source returns.
name: resync/crash-source
title: The source crashes during a resync
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
  # A small resync takes six one-way delays, so this sets its length.
  linkDelayMs: 10
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: restart-host
    on: standby
    forMs: { from: 500, to: 1500 }
  - when: { after: resync, plusMs: { from: 0, to: 40 } }
    fault: restart-host
    on: active
    forMs: { from: 300, to: 1500 }
converge: duplex
budget: inside
expect:
  intendedOutage: the only host with a current disk is down
  boots: 1
  alone: 1
  resync: delta
  mustNotBoot: [1]
  inResync: [2]
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
