name: postgres/sync-site-loss
title: A synchronous standby loses nothing
system: postgres
options:
  replication: sync
topology:
  rtt: 80ms
steps:
  - atMs: { from: 0, to: 500 }
    fault: cut-site-power
    on: active
