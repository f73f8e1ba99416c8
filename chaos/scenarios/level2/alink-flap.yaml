# One host continues standalone and alerts. The pair is redundant within 10 s of the last flap.
name: level2/alink-flap
title: The links between the hosts keep failing and returning
level: 2
beds: [local, sim]
topology:
  quorum: one
  preferred: any
  # The outages are sized for this timeout, whatever the guest.
  failureTimeout: 200
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    fault: flap-link
    on: active
    channels: [alink, mgmt]
    cut: blackhole
    downMs: 400
    upMs: 300
    forMs: 3900
converge: duplex
deadlineMs: 10000
budget: inside
expect:
  alone: 1
  alerts: [link-flapping, not-redundant]
  interruptionMaxMs: 1000
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
