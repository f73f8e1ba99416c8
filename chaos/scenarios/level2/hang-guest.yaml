# This is the VM's own failure, so it must cause no failover or reboot.
name: level2/hang-guest
title: The guest hangs on a healthy host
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
