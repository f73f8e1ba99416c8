# The planner has reserved room for two failures, and the two survivors need all of it.
name: level1/two-hosts
title: Two of four pool hosts crash together
level: 1
beds: [local, sim]
options:
  hosts: 4
  tolerate: 2
  hostMemoryMiB: 4
  vms: [{ priority: high }, { priority: normal }]
steps:
  - atMs: { from: 0, to: 500 }
    fault: kill-host
    on: a
  - when: { after: injected }
    fault: kill-host
    on: b
converge: service
expect:
  boots: 1
