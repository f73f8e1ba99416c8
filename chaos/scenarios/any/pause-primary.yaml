# Runs against every system: choose one with --system.
name: any/pause-primary
title: The primary hangs and resumes
scaleFromFailoverMs: 2s
steps:
  - atMs: { from: 0, to: 500 }
    fault: pause-host
    on: active
    forMs: 4s
converge: redundant
