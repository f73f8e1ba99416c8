# The standby has not rejoined yet and cannot trust its memory. It must boot from disk and alert.
name: level3/bitflip-and-kill
title: The machines diverge, then the active host crashes
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: memory-bitflip
    on: standby
  - when: { after: joining }
    fault: kill-host
    on: active
converge: service
budget: inside
expect:
  boots: 1
  alone: 1
  inJoin: [2]
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
