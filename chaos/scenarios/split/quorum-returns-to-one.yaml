# Like quorum-lost-first. The host that ceded must not get a grant from the restarted service.
name: split/quorum-returns-to-one
title: The quorum service returns during a partition
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: kill-quorum
    forMs: { from: 2500, to: 3500 }
  - when: { after: pre-elected }
    during: unfinished-write
    fault: blackhole-link
    on: active
    channels: [alink, mgmt]
    forMs: { from: 3000, to: 5000 }
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 1
  resync: delta
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
