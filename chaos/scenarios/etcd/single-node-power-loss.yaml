# Before 3.4.21 and 3.5.5, a lone member replies before it has synced its log:
# https://github.com/etcd-io/etcd/issues/14370. Those versions fail this scenario.
# A power loss misses the bug if it comes while etcd syncs its database, so there are five.
# Tearing is off, since it could keep the unsynced entry.
name: etcd/single-node-power-loss
title: A single member loses power
system: etcd
options: { members: 1, heartbeatMs: 20, electionMs: 200, tornWrites: off }
workload: probe
calmMs: 500ms
steps:
  - { atMs: { from: 0, to: 100 }, fault: cut-power, forMs: 100ms, secondAfterMs: 0 }
  - &again
    when: { after: service, plusMs: { from: 200, to: 300 } }
    fault: cut-power
    forMs: 100ms
    secondAfterMs: 0
  - *again
  - *again
  - *again
