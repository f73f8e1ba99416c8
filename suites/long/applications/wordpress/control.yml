# MariaDB confirms a commit before it has written it, so crash/db must lose writes.
services:
  db:
    command: [--innodb-flush-log-at-trx-commit=0, --innodb-flush-log-at-timeout=60]
