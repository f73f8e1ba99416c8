# The VM's host still reaches the storage and its clients. It learns from the storage heartbeats that
# the other three form the larger partition, and fences itself.
name: level1/partition
title: A pool host loses its network heartbeats
level: 1
beds: [local, sim]
options: { hosts: 4 }
steps:
  - atMs: { from: 0, to: 500 }
    fault: blackhole-link
    on: active
    channels: [mgmt]
    forMs: 3000
converge: redundant
expect:
  boots: 1
