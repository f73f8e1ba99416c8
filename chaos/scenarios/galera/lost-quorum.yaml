# Each step ends the primary component, which the adapter must bootstrap again: on the survivor,
# after an orderly stop, and after a power loss.
name: galera/lost-quorum
title: The cluster loses its quorum in three ways
system: galera
workload: list-append
load: { options: { isolation: snapshot-isolation } }
calmMs: 1s
steps:
  - { atMs: 0, fault: restart-host, on: "a,b", forMs: 100ms }
  - { when: { after: recovered }, fault: stop-host, on: all, forMs: 100ms, graceMs: 30s }
  - { when: { after: recovered }, fault: cut-power, forMs: 100ms, secondAfterMs: 0 }
converge: redundant
deadlineMs: 90s
