# The scrub finds the blocks and repairs them from the peer. The final audit compares both disks.
name: level2/disk-bitrot
title: Blocks are corrupted while the VM runs
level: 2
beds: [local, sim]
topology:
  quorum: one
  policy: { scrubKBps: 8000 }
workload: reference
steps:
  - { atMs: 0, fault: rot-disk, on: active, blocks: 4, place: 0, forMs: 3s, restart: false }
  - { atMs: 3s, fault: rot-disk, on: standby, blocks: 4, place: 0, forMs: 3s, restart: false }
converge: duplex
budget: inside
expect:
  boots: 0
  unserved: 0
  alerts: [bad-block]
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
