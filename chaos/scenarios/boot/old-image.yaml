# The snapshot is from the end of the baseline phase and looks current. The handshake's checksums
# must expose it, and it must not boot before it is resynced.
name: boot/old-image
title: A host returns with a recent disk snapshot
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 300, to: 1000 }
    fault: old-disk
    on: random
    image: calm
    forMs: { from: 200, to: 1000 }
converge: duplex
budget: inside
expect:
  boots: { min: 0, max: 1 }
  alone: 1
  mustNotBoot: [1]
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
