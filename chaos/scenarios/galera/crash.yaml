# Fails with `--option flushAtCommit=0`: no node has written the last second of its log.
# https://jepsen.io/blog/2026-03-16-mariadb-galera-cluster-12.1.2
name: galera/crash
title: All nodes crash at once
system: galera
workload: probe
calmMs: 1s
steps:
  - { atMs: { from: 0, to: 500 }, fault: restart-host, on: all, forMs: 100ms }
converge: redundant
deadlineMs: 90s
