# The only current copy loses its power while it is being copied. Its peer holds half of it and must not boot; when the source is back it serves again, and
# the resync goes on where it was.
name: resync/crash-source
title: The source of a resync is killed in the middle of it and returns
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
  # A resync of few blocks takes as long as its messages: six times this, from its first word to its last.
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
