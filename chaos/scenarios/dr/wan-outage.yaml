# Clients do not notice the outage. The failover at the end lets them read what was caught up.
name: dr/wan-outage
title: The WAN fails for 3 s and the copy catches up
level: 2
beds: [local, sim]
topology: { dr: 80ms }
workload: reference
steps:
  - { atMs: { from: 0, to: 500 }, fault: blackhole-link, on: dr, channels: [wan], forMs: 3s }
  - { when: { after: duplex, plusMs: 500 }, operator: dr-failover, on: dr }
converge: duplex
budget: inside
expect: { intendedOutage: the final failover reboots the guest }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
