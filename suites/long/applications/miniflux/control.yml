# PostgreSQL confirms a commit before it has written it, so crash/db must lose writes.
services:
  db:
    command: [--synchronous_commit=off, --wal_writer_delay=10s]
