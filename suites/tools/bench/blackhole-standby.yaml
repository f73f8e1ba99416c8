# Whatever the standby sends or is sent vanishes, on every link, and nobody is told. The active host waits out the silence, takes a grant and goes on;
# when the links are back, the standby is resynchronised.
name: bench/blackhole-standby
title: Every link of the standby swallows all bytes for some seconds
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
    on: standby
    forMs: { from: 1000, to: 3000 }
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 1
  resync: delta
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
