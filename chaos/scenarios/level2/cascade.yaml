# The standby returns from a crash, and two more faults overlap its resync. Clients should notice
# only the crash.
name: level2/cascade
title: An A-link and the quorum service fail during a resync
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
    fault: blackhole-link
    on: a>b/alink0
    forMs: { from: 300, to: 1500 }
  - when: { after: injected, plusMs: { from: 0, to: 200 } }
    fault: kill-quorum
    forMs: { from: 500, to: 1500 }
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 1
  resync: delta
  mustNotBoot: [1]
  inResync: [2]
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
