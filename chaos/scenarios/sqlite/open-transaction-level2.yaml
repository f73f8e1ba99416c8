# The VM boots on the other host, and SQLite recovers from its log.
name: sqlite/open-transaction-level2
title: An open SQL transaction is rolled back when its host crashes
guest: sqlite
level: 2
beds: [local, sim]
workload: open-transaction
calmMs: 500
steps:
  - atMs: { from: 0, to: 50 }
    fault: kill-host
    on: active
expect:
  boots: 1
  alone: 1
