# Slow commits make transactions overlap. Fails with `--workload-option isolation=read-committed`.
name: postgres/transactions
title: Transactions while the standby is slow
system: postgres
workload: bank
calmMs: 500ms
steps:
  - { atMs: 0, fault: delay-link, on: standby, latencyMs: 5ms, forMs: 3s }
