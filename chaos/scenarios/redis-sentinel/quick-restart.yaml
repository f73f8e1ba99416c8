# The control of redis-sentinel/empty-primary.
name: redis-sentinel/quick-restart
title: The primary restarts with its data
system: redis-sentinel
options: { downAfterMs: 8s }
workload: probe
calmMs: 500ms
steps:
  - { atMs: 0, fault: restart-host, on: active, forMs: 300ms }
converge: redundant
