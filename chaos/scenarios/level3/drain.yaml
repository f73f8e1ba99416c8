# The running VM migrates before the host leaves. The host then rejoins the pair.
name: level3/drain
title: The active host is drained, powered off and restarted
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    operator: drain
    on: active
  - when: { after: answered }
    fault: restart-host
    on: same
    forMs: { from: 200, to: 1000 }
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 1
  resets: 0
  unserved: 0
  resync: delta
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
