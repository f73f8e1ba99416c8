# It returns inconsistent, and the resync resumes. Clients are unaffected.
name: resync/crash-target
title: The target crashes during a resync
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
    on: same
    forMs: { from: 300, to: 1500 }
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 1
  resync: delta
  mustNotBoot: [1]
  inResync: [2]
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
