# The built-in kill waits for a write in flight, whose first flush saves the commit before it.
name: kill-at-any-time
title: The active host crashes between two writes
level: 2
topology:
  quorum: one
  preferred: any
steps:
  - atMs: { from: 0, to: 500 }
    fault: kill-host
    on: active
converge: service
budget: inside
deadlineMs: 20000
