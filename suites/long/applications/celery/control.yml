# The worker empties the queue when it starts, so restart/worker must lose writes.
services:
  worker:
    command: [worker, --concurrency=2, --purge]
