# Traffic is dropped without closing connections. The standby takes over. When the links return, the
# old active host steps down and resyncs.
name: level2/blackhole-active
title: All links of the active host are blackholed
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
    forMs: { from: 1000, to: 3000 }
converge: duplex
budget: inside
expect:
  boots: 1
  alone: 1
  resync: delta
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
