# The operator reacts at once, so the downtime leaves out the time that a person takes to decide.
name: dr/site-loss
title: The primary site is lost and the copy is promoted
level: 2
beds: [local, sim]
topology: { dr: 80ms }
workload: reference
steps:
  - { atMs: { from: 0, to: 500 }, fault: lose-site, on: primary }
  - { when: { after: injected }, operator: dr-failover, on: dr, force: true }
converge: service
budget: inside
expect: { intendedOutage: the primary site is lost }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
