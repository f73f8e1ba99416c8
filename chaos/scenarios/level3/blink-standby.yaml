# It reconnects without its memory or log, so its earlier acknowledgements must not count.
name: level3/blink-standby
title: The standby restarts within the failure timeout
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    during: unfinished-write
    fault: restart-host
    on: standby
    forMs: { from: 0, to: 50 }
converge: duplex
budget: inside
expect:
  boots: 0
  resets: 0
  unserved: 0
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
