# Clients use none of these components. Each failure raises an alert before it is healed.
name: level2/validation
title: Idle components fail
level: 2
beds: [local, sim]
topology:
  quorum: one
workload: reference
steps:
  - { atMs: 0, fault: blackhole-link, on: standby, channels: [lan], forMs: 3s }
  - { atMs: 0, fault: refuse-link, on: active, channels: [alink1], forMs: 3s }
  - { atMs: 0, fault: kill-quorum, on: quorum, forMs: 3s }
  - { atMs: 4s, fault: break-disk, on: standby, how: read-error, forMs: 3s }
converge: duplex
budget: inside
expect:
  boots: 0
  unserved: 0
  alerts: [nic-down, link-down, quorum-unreachable, disk-dead, not-redundant]
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
