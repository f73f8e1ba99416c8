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
  - atMs: 0
    fault: rot-disk
    on: active
    blocks: 4
    restart: false
    forMs: 3s
    repairWithinMs: 10m
  # The same blocks on the other disk, once the first has good copies again.
  - when: { after: healed }
    fault: rot-disk
    on: standby
    blocks: 4
    restart: false
    forMs: 3s
    repairWithinMs: 10m
converge: duplex
budget: inside
expect:
  boots: 0
  unserved: 0
  alerts: [bad-block]
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
