# The running VM migrates to the reachable host and keeps its client connections. A native guest
# stays, and the standby carries its clients over the A-links.
name: level2/lose-lan
title: The active host loses its client network
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: refuse-link
    on: active
    channels: [lan]
    forMs: { from: 3000, to: 4000 }
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 0
  resets: 0
  unserved: 0
  interruptionMaxMs: { sim: 300, local: 900 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
