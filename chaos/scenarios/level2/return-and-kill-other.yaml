# After a delta resync, the returned host must hold every acknowledged write.
name: level2/return-and-kill-other
title: A host crashes and resyncs, then its peer crashes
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
    forMs: { from: 200, to: 1000 }
  - when: { after: duplex, plusMs: { from: 0, to: 300 } }
    during: unfinished-write
    fault: kill-host
    on: other
converge: service
budget: inside
expect:
  resync: delta
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
