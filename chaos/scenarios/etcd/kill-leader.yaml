name: etcd/kill-leader
title: The leader crashes and rejoins
system: etcd
steps:
  - atMs: { from: 0, to: 500 }
    fault: restart-host
    on: active
    forMs: 3s
converge: redundant
