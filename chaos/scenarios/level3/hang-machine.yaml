# The standby executes the same log without hanging, so the host is at fault. The standby takes over
# from memory, and healing restarts the faulty host.
name: level3/hang-machine
title: Only the active host's machine hangs
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: pause-machine
    on: active
    forMs: 3000
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 1
  resets: 0
  unserved: 0
  interruptionMaxMs: { sim: 1500, local: 1900 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
