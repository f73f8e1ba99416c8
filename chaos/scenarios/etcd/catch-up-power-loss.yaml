# With --option catchUpEntries=10, the member catches up from a snapshot. Version 3.7.5 renames that
# to member/snap/db, and does not sync the folder. If a power loss undoes the rename, the old
# database returns. It already has the snapshot's index, so the member serves it as current.
name: etcd/catch-up-power-loss
title: A member loses power after it has caught up
system: etcd
workload: probe
calmMs: 1s
steps:
  - { atMs: 0, fault: restart-host, on: c, forMs: 5s }
  - { when: { after: recovered, plusMs: 2s }, fault: cut-power, on: c, forMs: 100ms }
converge: redundant
