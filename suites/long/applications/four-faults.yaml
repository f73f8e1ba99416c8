# A first start takes a minute, so the faults share one run. The active site is lost first, while
# the clients are at the other one.
name: applications/four-faults
title: Site loss, a crash, a partition and a hang
level: 2
topology: { distance: 150mi, preferred: a, quorum: one }
clients: { sites: [b] }
steps:
  - { atMs: 0, fault: cut-site-power, on: site-a, forMs: 3s }
  - { when: { after: recovered, plusMs: 2s }, fault: restart-host, on: active, forMs: 3s }
  - { when: { after: recovered, plusMs: 2s }, fault: isolate-site, on: site-a, forMs: 3s }
  - { when: { after: recovered, plusMs: 2s }, fault: pause-host, on: active, forMs: 3s }
converge: duplex
deadlineMs: 60s
