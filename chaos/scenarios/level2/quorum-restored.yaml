# The hosts notice that the store went back and register again, so the next failover still works.
name: level2/quorum-restored
title: The quorum store is restored from an old backup
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - { atMs: 0, fault: restart-host, on: standby, forMs: 300 }
  - { when: { after: duplex, plusMs: 300 }, fault: restore-quorum, forMs: 300 }
  - { when: { after: healed, plusMs: 2s }, fault: restart-host, on: active, forMs: 1s }
converge: duplex
budget: inside
expect:
  boots: 1
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
