# The running VM migrates to the reachable host without a claim or reboot. Clients stay connected.
name: level3/lose-lan
title: The active host's client network is blackholed
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: blackhole-link
    on: active
    channels: [lan]
    forMs: { from: 2000, to: 3000 }
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 0
  resets: 0
  unserved: 0
  interruptionMaxMs: { sim: 300, local: 900 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
