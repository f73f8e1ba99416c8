# Fails with `--option syncWait=off`, the server's default: a node replies to a read before it has
# applied a commit that another node has acknowledged.
name: galera/busy
title: Busy clients on every node
system: galera
workload: register
clients: { count: 12 }
calmMs: 1s
steps:
  - { atMs: 0, fault: delay-link, on: standby, latencyMs: 5ms, forMs: 5s }
