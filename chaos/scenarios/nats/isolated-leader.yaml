# Version 2.15.3 fails `convergence`, or `catch-up` if the former leader lags so little that it
# counts as in sync. It logs "Expected first catchup entry to be a snapshot and peerstate, will
# retry" every 2 to 4 s, for minutes, and applies nothing meanwhile.
name: nats/isolated-leader
title: The leader is cut off under load
system: nats
workload: churn
clients: { count: 12, thinkMs: 10 }
calmMs: 3s
steps:
  - { atMs: 0, fault: isolate-host, on: active, forMs: 14s }
converge: redundant
deadlineMs: 60s
