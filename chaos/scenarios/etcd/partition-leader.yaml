name: etcd/partition-leader
title: The leader is cut off and rejoins
system: etcd
steps:
  - atMs: { from: 0, to: 500 }
    fault: isolate-host
    on: active
    forMs: 4s
converge: redundant
