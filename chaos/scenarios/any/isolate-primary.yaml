# Runs against every system: choose one with --system.
name: any/isolate-primary
title: The primary is cut off and rejoins
scaleFromFailoverMs: 2s
steps:
  - atMs: { from: 0, to: 500 }
    fault: isolate-host
    on: active
    forMs: 4s
converge: redundant
