# Leases use monotonic clocks and allow each a rate error of 1 %, so nothing may fail over.
name: level2/wrong-clocks
title: The hosts' clocks jump and drift apart
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - { atMs: 0, fault: drift-clock, on: active, percent: -1, forMs: 2s }
  - { atMs: 0, fault: drift-clock, on: standby, percent: 1, forMs: 2s }
  - { atMs: 300, fault: jump-clock, on: active, byMs: -60s, forMs: 1s }
  - { atMs: 600, fault: jump-clock, on: standby, byMs: 24h, forMs: 1s }
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 0
  resets: 0
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
