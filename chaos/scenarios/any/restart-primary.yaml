# Runs against every system: choose one with --system.
name: any/restart-primary
title: The primary crashes and rejoins
scaleFromFailoverMs: 2s
steps:
  - atMs: { from: 0, to: 500 }
    fault: restart-host
    on: active
    forMs: 4s
converge: redundant
