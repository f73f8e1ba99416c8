# Like kill-active, but each reply waits until both machines agree. The survivor must deliver the
# held replies.
name: level3/compared-kill-active
title: The active host crashes while outputs are compared
level: 3
beds: [local, sim]
topology:
  quorum: one
  preferred: any
  release: compared
workload: reference
steps:
  - atMs: { from: 0, to: 500 }
    during: unfinished-write
    fault: kill-host
    on: active
converge: service
budget: inside
expect:
  boots: 0
  alone: 1
  resets: 0
  unserved: 0
  interruptionMaxMs: { sim: 60, local: 300 }
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
