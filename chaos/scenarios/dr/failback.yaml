# The primary site returns, saves its unshipped writes, catches up and takes the VM back.
name: dr/failback
title: The VM returns to the primary site after a disaster
level: 2
beds: [local, sim]
topology: { dr: 80ms }
workload: reference
steps:
  - { atMs: { from: 0, to: 500 }, fault: lose-site, on: primary, forMs: 1500 }
  - { when: { after: injected }, operator: dr-failover, on: dr, force: true }
  - { when: { after: redundant, plusMs: 300 }, operator: dr-failback, on: active }
converge: duplex
budget: inside
expect: { intendedOutage: the primary site is lost }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
