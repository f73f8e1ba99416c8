# Versions 2.10.20 to 2.10.22 delete the stream: https://github.com/nats-io/nats-server/issues/6888.
name: nats/crashes
title: All servers crash twice
system: nats
workload: probe
calmMs: 1s
steps:
  - { atMs: { from: 0, to: 500 }, fault: restart-host, on: all, forMs: 100ms }
  - when: { after: service, plusMs: { from: 200, to: 500 }, withinMs: 15s }
    fault: restart-host
    on: all
    forMs: 100ms
converge: redundant
deadlineMs: 60s
