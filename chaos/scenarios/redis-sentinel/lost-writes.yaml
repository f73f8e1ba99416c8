# The old primary acknowledges writes until clients move to the promoted replica.
name: redis-sentinel/lost-writes
title: An isolated primary loses writes
system: redis-sentinel
steps:
  - atMs: { from: 0, to: 500 }
    fault: isolate-host
    on: active
  # Only after the promotion, so that the partition lasts however long the election takes.
  - when: { after: takeover }
    fault: kill-host
    on: same
expect:
  violations: [durability, linearizability]
