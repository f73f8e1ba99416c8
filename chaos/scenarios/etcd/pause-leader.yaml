name: etcd/pause-leader
title: The leader hangs and resumes
system: etcd
steps:
  - atMs: { from: 0, to: 500 }
    fault: pause-host
    on: active
    forMs: 3s
converge: redundant
