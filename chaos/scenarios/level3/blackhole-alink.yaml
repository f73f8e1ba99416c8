# The log resumes over the other A-link from the standby's last entry.
# A session may start on either link, so each is blackholed in turn.
name: level3/blackhole-alink
title: The A-link that carries the log is blackholed
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: blackhole-link
    on: a>b/alink0
    forMs: { from: 1000, to: 3000 }
  - when: { after: healed, plusMs: 2s }
    fault: blackhole-link
    on: a>b/alink1
    forMs: 1s
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 0
  resets: 0
  unserved: 0
  interruptionMaxMs: { sim: 300, local: 900 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
