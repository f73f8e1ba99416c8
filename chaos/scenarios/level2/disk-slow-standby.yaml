# The standby takes its disk out of service after a second, and takes it back once it is fast again.
name: level2/disk-slow-standby
title: The standby's disk turns slow
level: 2
beds: [local, sim]
topology:
  quorum: one
workload: reference
steps:
  - { atMs: 0, fault: break-disk, on: standby, how: slow, slowMs: 400, forMs: 4s }
converge: duplex
budget: inside
expect:
  boots: 0
  alerts: [disk-dead, not-redundant]
  resync: delta
  interruptionMaxMs: 2s
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
