# MariaDB confirms a commit before it has written it, so crash/db must lose writes. The
# installation is flushed, or it would be lost too.
services:
  db:
    command: [--innodb-flush-log-at-trx-commit=0, --innodb-flush-log-at-timeout=2700]
  install:
    command:
      - sh
      - -c
      - >-
        php /usr/share/wordpress-install.php &&
        mariadb --host=db --user=wordpress --password=many-posts -e 'FLUSH ENGINE LOGS'
