# Connections stay open, so the standby takes over on a timeout. The old host resumes with an
# expired lease: it must accept no input and step down.
name: level2/hang-active
title: The active host hangs, then resumes
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    during: unfinished-write
    fault: pause-host
    on: active
    forMs: { from: 1000, to: 3000 }
converge: duplex
budget: inside
expect:
  boots: 1
  alone: 1
  resync: delta
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
