# The primary returns empty before Sentinel replaces it, and the replica copies it.
name: redis-sentinel/empty-primary
title: An empty primary wipes its replica
system: redis-sentinel
options: { downAfterMs: 8s }
workload: probe
calmMs: 500ms
steps:
  - { atMs: 0, fault: blank-disk, on: active, forMs: 300ms }
converge: redundant
expect:
  violations: [durability, linearizability]
