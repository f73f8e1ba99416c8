# The isolated primary does not know that it was replaced. Passes with `--option fenceReads=on`.
name: postgres/stale-primary
title: A deposed primary serves stale reads
system: postgres
options:
  fenceReads: "off"
steps:
  - atMs: { from: 0, to: 500 }
    fault: isolate-host
    on: active
    forMs: 4s
converge: redundant
expect:
  violations: [linearizability]
