# Version 2.12.1 drops the messages after the damage from that replica, and may still elect it:
# https://github.com/nats-io/nats-server/issues/7549. The large values make the servers compact
# their Raft logs, from which they would otherwise restore the messages.
name: nats/damaged-file
title: One replica's message file is truncated
system: nats
workload: churn
clients: { count: 24, thinkMs: 20 }
load: { valueBytes: 32768 }
calmMs: 20s
steps:
  - { atMs: 0, fault: damage-disk, on: standby, how: truncate, file: "**/faultline_data/msgs/1.blk", place: 300, forMs: 500ms }
converge: redundant
deadlineMs: 60s
