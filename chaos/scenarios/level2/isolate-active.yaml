# Both hosts could serve, so this tests safety only. Afterwards the disks may differ in blocks that
# the survivor marked dirty.
name: level2/isolate-active
title: The active host reaches only its clients for 1 s
level: 2
beds: [sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: isolate-host
    on: active
    cut: blackhole
    forMs: 1000
converge: safety-only
budget: outside
deadlineMs: 20000
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
