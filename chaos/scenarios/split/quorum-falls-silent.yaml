# No connection closes, and claims go unanswered. After the partition the hosts must cancel their
# claims, elect a survivor and serve.
name: split/quorum-falls-silent
title: The quorum service hangs during a brief partition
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
    fault: jam-link
    on: all
    channels: [quorum]
  - when: { after: injected, plusMs: { from: 500, to: 600 } }
    fault: jam-link
    on: active
    channels: [alink, mgmt]
    forMs: { from: 300, to: 500 }
converge: pre-elected
budget: inside
expect:
  intendedOutage: neither host can reach its peer or the quorum service
  boots: 0
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
