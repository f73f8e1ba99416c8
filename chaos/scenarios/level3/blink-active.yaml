# It reconnects without the VM, and the standby continues from memory.
name: level3/blink-active
title: The active host restarts within the failure timeout
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    during: unfinished-write
    fault: restart-host
    on: active
    forMs: { from: 0, to: 50 }
converge: duplex
budget: inside
expect:
  boots: 0
  resets: 0
  unserved: 0
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
