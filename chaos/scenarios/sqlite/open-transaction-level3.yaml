# The standby has the client's connection and the uncommitted pages in its own memory.
name: sqlite/open-transaction-level3
title: An open SQL transaction commits after its host crashes
guest: sqlite
level: 3
beds: [local, sim]
workload: open-transaction
calmMs: 500
steps:
  - atMs: { from: 0, to: 50 }
    fault: kill-host
    on: active
expect:
  boots: 0
  alone: 1
  resets: 0
