# Each stall is shorter than the failure timeout, so it only delays outputs.
name: level3/slow-standby
title: The standby stalls briefly five times
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 150 }
    fault: pause-host
    on: standby
    forMs: { from: 20, to: 100 }
  - atMs: { from: 300, to: 450 }
    fault: pause-host
    on: standby
    forMs: { from: 20, to: 100 }
  - atMs: { from: 600, to: 750 }
    fault: pause-host
    on: standby
    forMs: { from: 20, to: 100 }
  - atMs: { from: 900, to: 1050 }
    fault: pause-host
    on: standby
    forMs: { from: 20, to: 100 }
  - atMs: { from: 1200, to: 1350 }
    fault: pause-host
    on: standby
    forMs: { from: 20, to: 100 }
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 0
  resets: 0
  unserved: 0
  interruptionMaxMs: { sim: 150, local: 400 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
