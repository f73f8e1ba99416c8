# The elected host continues and the other waits. The service stays down, so the pair ends redundant
# but pre-elected.
name: split/quorum-lost-first
title: The quorum service fails, then the hosts are partitioned
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: kill-quorum
  - when: { after: pre-elected, plusMs: { from: 0, to: 500 } }
    during: unfinished-write
    fault: blackhole-link
    on: active
    channels: [alink, mgmt]
    forMs: { from: 1000, to: 3000 }
converge: pre-elected
budget: inside
expect:
  boots: 0
  alone: 1
  resync: delta
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
