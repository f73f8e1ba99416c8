# The standby cannot tell this from a partition, so it must not take over. The service stops
# until the site returns: this is why the quorum service belongs at a third site.
name: splitsite/quorum-at-lost-site
title: The active site loses power together with the quorum service
level: 2
beds: [local, sim]
topology: { distance: 150mi, preferred: a, quorum: one, quorumSite: a }
workload: reference
clients: { sites: [b] }
steps:
  - { atMs: { from: 0, to: 500 }, fault: cut-site-power, on: active, forMs: 3000 }
converge: duplex
budget: inside
expect:
  intendedOutage: the surviving host cannot reach a quorum service
  boots: 1
checks: [linearizability, durability, divergence, one-runner, invariants, recovery]
