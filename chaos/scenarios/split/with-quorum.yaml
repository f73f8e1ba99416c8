# Both also reach their clients. Exactly one may continue.
name: split/with-quorum
title: The hosts are partitioned; both reach the quorum service
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    during: unfinished-write
    fault: blackhole-link
    on: active
    channels: [alink, mgmt]
    forMs: { from: 1000, to: 3000 }
converge: duplex
budget: inside
expect:
  boots: { min: 0, max: 1 }
  alone: 1
  resync: delta
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
