# The control of nats/flipped-bit.
name: nats/restarts
title: One replica stops, and later crashes
system: nats
workload: probe
calmMs: 3s
steps:
  - { atMs: 0, fault: stop-host, on: c, forMs: 100ms }
  - { when: { after: recovered, plusMs: 2s }, fault: restart-host, on: c, forMs: 100ms }
converge: redundant
deadlineMs: 60s
