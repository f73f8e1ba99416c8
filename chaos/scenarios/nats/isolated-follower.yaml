# The control of nats/isolated-leader.
name: nats/isolated-follower
title: A follower is cut off under load
system: nats
workload: churn
clients: { count: 12, thinkMs: 10 }
calmMs: 3s
steps:
  - { atMs: 0, fault: isolate-host, on: standby, forMs: 14s }
converge: redundant
deadlineMs: 60s
