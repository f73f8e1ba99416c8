# The peer remembers the later start, so the copy is quarantined and fully resynced.
name: boot/old-image-of-a-former-start
title: A host returns with a snapshot from before its last start
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: restart-host
    on: random
    forMs: { from: 200, to: 600 }
  - when: { after: duplex, plusMs: { from: 0, to: 300 } }
    fault: old-disk
    on: same
    image: 1
    forMs: { from: 200, to: 1000 }
converge: duplex
budget: inside
expect:
  mustNotBoot: [2]
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
