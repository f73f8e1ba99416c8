# A brief partition ends the session without closing connections. The hosts reconnect over one
# A-link, and must drop the old frames that the other then delivers.
name: level2/late-frames
title: Frames of an old session arrive in the next one
level: 2
beds: [sim]
topology:
  quorum: one
  preferred: any
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: jam-link
    on: all
    channels: [quorum]
    forMs: 4000
  - when: { after: injected, plusMs: 0 }
    fault: jam-link
    on: a
    channels: [alink1, mgmt]
    forMs: { from: 230, to: 300 }
  # Start later, or this connection would time out by itself.
  - when: { after: injected, plusMs: 30 }
    fault: jam-link
    on: a
    channels: [alink0]
    forMs: { from: 280, to: 400 }
converge: duplex
budget: inside
expect:
  boots: 0
  alone: 0
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
