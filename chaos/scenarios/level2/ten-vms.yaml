# All ten VMs run on the host that crashes. Each must reboot once on the other and resync.
name: level2/ten-vms
title: A host with ten VMs crashes and returns
level: 2
beds: [local, sim]
topology:
  vms: 10
workload: short
steps:
  - atMs: { from: 0, to: 300 }
    fault: restart-host
    on: active
    forMs: { from: 1000, to: 1500 }
converge: duplex
expect:
  boots: 1
  alone: 1
  resync: delta
