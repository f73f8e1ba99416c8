# What Level 1 does not protect. All hosts are healthy, yet none can run the VM until the storage is
# back. Had its disk been destroyed, the data would be gone.
name: level1/storage-lost
title: The pool's shared storage loses power
level: 1
beds: [local, sim]
options: { hosts: 3 }
steps:
  - atMs: { from: 0, to: 500 }
    during: unfinished-write
    fault: kill-storage
    forMs: 3000
converge: redundant
expect:
  boots: 0
  intendedOutage: Level 1 keeps one copy of the data, so the VM is down while the storage is
