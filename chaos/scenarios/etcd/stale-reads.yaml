# The isolated member keeps serving reads from its own copy.
name: etcd/stale-reads
title: Serializable reads return stale values
system: etcd
options:
  reads: serializable
steps:
  - atMs: { from: 0, to: 500 }
    fault: isolate-host
    on: active
    forMs: 4s
converge: redundant
expect:
  violations: [linearizability]
