# No time is asserted, so the timeouts allow for a slow machine.
topology: { failureTimeout: 5s }
steps: [{ atMs: 0, fault: kill-host, on: active }]
converge: service
deadlineMs: 120000
