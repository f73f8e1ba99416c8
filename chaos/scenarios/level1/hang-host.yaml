# The VM restarts elsewhere. The host wakes with the old instance in memory and must stop it. Its
# last write is held up in the network until then, and the storage must reject that stale token.
name: level1/hang-host
title: A pool host hangs and wakes after its VM has restarted
level: 1
beds: [local, sim]
options: { hosts: 3 }
steps:
  - atMs: { from: 0, to: 500 }
    fault: jam-link
    on: active
    channels: [storage]
    way: out
    forMs: 3000
  - when: { after: injected, plusMs: 50 }
    fault: pause-host
    on: active
    forMs: 2500
converge: redundant
expect:
  boots: 1
