import type { Server } from "./server.ts";

/** Also MariaDB. */
export const mysql: Server = {
  protocol: "mysql",
  program: /\b(mysqld|mariadbd)\b/,
  toFlush: "MySQL and MariaDB need InnoDB tables and innodb_flush_log_at_trx_commit=1",
  data: [{ flags: "--datadir" }],
  port: / (?:-P ?|--port[ =]|MYSQL_TCP_PORT=|(?:MYSQL|MARIADB)_PORT_NUMBER=)(\d+)/,
  login: /^(MYSQL|MARIADB)_/,
};
