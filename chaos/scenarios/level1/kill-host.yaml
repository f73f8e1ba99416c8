# The host stays down. Another one boots the VM from the shared storage once the lease has expired.
name: level1/kill-host
title: A pool host crashes under load
level: 1
beds: [local, sim]
options: { hosts: 3 }
steps:
  - atMs: { from: 0, to: 500 }
    during: unfinished-write
    fault: kill-host
    on: active
converge: service
expect:
  boots: 1
