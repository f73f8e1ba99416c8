# As without-quorum, and then the operator says whose copy stays. The other side's blocks are saved to a file and given up; the pair is redundant again, with
# equal disks.
name: split/resolved
title: A split brain is resolved by the operator, and the pair is redundant again
level: 2
beds: [local, sim]
topology:
  quorum: none
  switches: two
  peerLoss: continue
  preferred: any
workload: reference
clients:
  sites: [a, b]
  keys: disjoint
steps:
  - atMs: { from: 0, to: 500 }
    fault: blackhole-link
    on: between-sites
    forMs: { from: 1500, to: 3000 }
  - when: { after: split-brain, plusMs: { from: 0, to: 1000 } }
    operator: resolve
    on: random
    keep: random
converge: duplex
budget: outside
expect:
  intendedOutage: the operator discards the writes of one side
  alone: 2
checks: [durability, divergence, one-runner, invariants, split-brain]
