# Version 2.15.3 drops the damaged messages from that replica and does not fetch them again. The
# orderly stop makes it write a Raft snapshot, so that its log cannot restore them.
name: nats/flipped-bit
title: A bit flips in one replica's message file
system: nats
workload: probe
calmMs: 3s
steps:
  - { atMs: 0, fault: stop-host, on: c, forMs: 100ms }
  - when: { after: recovered, plusMs: 2s }
    fault: damage-disk
    on: c
    how: flip
    file: "**/faultline_data/msgs/1.blk"
    place: 300
    forMs: 100ms
converge: redundant
deadlineMs: 60s
