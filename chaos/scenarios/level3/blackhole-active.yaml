# The standby continues from memory and resumes each connection at the position that the switch
# reports.
name: level3/blackhole-active
title: All links of the active host are blackholed
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    during: unfinished-write
    fault: blackhole-link
    on: active
    forMs: { from: 1000, to: 3000 }
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 1
  resets: 0
  unserved: 0
  resync: delta
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
