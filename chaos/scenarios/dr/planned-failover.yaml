# The guest stops, its last writes are shipped, and the pair becomes the replica. Nothing is lost.
name: dr/planned-failover
title: The VM moves to the recovery site
level: 2
beds: [local, sim]
topology: { dr: 80ms }
workload: reference
steps:
  - { atMs: { from: 0, to: 500 }, operator: dr-failover, on: dr }
converge: duplex
budget: inside
expect: { intendedOutage: the guest reboots at the recovery site }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
