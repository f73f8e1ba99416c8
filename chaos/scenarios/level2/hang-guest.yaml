# The guest does nothing any more, and its host is well. That is the VM's own failure: no host takes over, and nothing is booted.
name: level2/hang-guest
title: The guest hangs, its host does not
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: pause-machine
    on: active
    forMs: { from: 400, to: 800 }
converge: duplex
budget: inside
expect:
  intendedOutage: the guest itself hangs, so no host takes over
  boots: 0
  alone: 0
  resets: 0
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
