# Runs against every system: choose one with --system.
name: any/kill-primary
title: The primary crashes and stays down
scaleFromFailoverMs: 2s
steps:
  - atMs: { from: 0, to: 500 }
    fault: kill-host
    on: active
