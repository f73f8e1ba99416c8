# Fails with `--option syncInterval=2m`, the server's default: it acknowledges before it syncs.
# https://github.com/nats-io/nats-server/issues/7564
name: nats/power-loss
title: All servers lose power
system: nats
workload: probe
calmMs: 1s
steps:
  - { atMs: { from: 0, to: 500 }, fault: cut-power, forMs: 100ms, secondAfterMs: 0 }
converge: redundant
deadlineMs: 60s
