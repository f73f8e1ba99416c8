# As any-time.yaml. --failovers would add clients, and then leave no pause between two writes.
name: kill-three-times
title: The active host crashes three times between two writes
level: 2
topology:
  quorum: one
  preferred: any
steps:
  - { atMs: { from: 0, to: 500 }, fault: restart-host, on: active, forMs: 3s }
  - { when: { after: recovered, plusMs: 1150ms }, fault: restart-host, on: active, forMs: 3s }
  - { when: { after: recovered, plusMs: 1350ms }, fault: kill-host, on: active }
converge: service
budget: inside
deadlineMs: 30000
