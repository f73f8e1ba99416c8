# Policy `continue` lets both sites serve. On reconnect the hosts must report a split brain and
# merge nothing. The verdict counts each side's writes.
name: split/without-quorum
title: A partition without a quorum service causes a split brain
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
converge: safety-only
budget: outside
expect:
  alone: 2
checks: [durability, divergence, one-runner, invariants, split-brain]
