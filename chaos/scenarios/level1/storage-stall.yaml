# The stall outlasts the lease. The hosts still hear each other, so they suspend their VMs and wait.
name: level1/storage-stall
title: The pool's shared storage stalls for every host
level: 1
beds: [local, sim]
options: { hosts: 3, vms: [{}, {}, {}] }
steps:
  - atMs: { from: 0, to: 500 }
    fault: jam-link
    on: all
    channels: [storage]
    forMs: { from: 800, to: 2000 }
converge: redundant
expect:
  boots: 0
  intendedOutage: Level 1 keeps one copy of the data, so the VMs wait while the storage does
