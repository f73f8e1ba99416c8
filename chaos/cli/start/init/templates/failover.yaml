# yaml-language-server: $schema=.schema.json
# Only `steps` is required. `faultline list` shows the faults.
title: The active host fails and rejoins, with the sites 50 miles apart
topology:
  distance: 50mi
steps:
  - atMs: 500ms
    fault: restart-host
    on: active
    forMs: 2s
# Wait until both hosts are in sync again.
converge: duplex
expect:
  maxDowntimeMs: 2s
