# The returned host must continue from the copied memory with every client connection.
name: level3/return-and-kill-other
title: A host crashes and rejoins, then its peer crashes
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: restart-host
    on: random
    forMs: { from: 200, to: 1000 }
  - when: { after: duplex, plusMs: { from: 0, to: 300 } }
    during: unfinished-write
    fault: kill-host
    on: other
converge: service
budget: inside
expect:
  boots: 0
  alone: 2
  resets: 0
  unserved: 0
  resync: delta
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
