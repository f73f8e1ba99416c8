# Fails with `--option flushAtCommit=0`: no node has written the last second of its log.
# https://jepsen.io/blog/2026-03-16-mariadb-galera-cluster-12.1.2
# A crash loses nothing if one node has just written its log, so there are three.
name: galera/crash
title: All nodes crash at once
system: galera
workload: probe
calmMs: 1s
steps:
  - { atMs: { from: 0, to: 500 }, fault: restart-host, on: all, forMs: 100ms }
  - &again
    when: { after: service, plusMs: { from: 200, to: 700 } }
    fault: restart-host
    on: all
    forMs: 100ms
  - *again
deadlineMs: 90s
