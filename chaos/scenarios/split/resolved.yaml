# Like without-quorum, followed by `resolve`. The discarded blocks are saved to a file, and the pair
# resyncs.
name: split/resolved
title: The operator resolves a split brain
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
