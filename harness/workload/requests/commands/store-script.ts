/**
 * The shell script with which `COUNT` sends store-queries.ts to a database server. It logs in as the
 * official images and Bitnami's configure it, and needs nothing but `sh` and the server's client.
 */
import { mongodbQuery, mysqlQuery, postgresQuery } from "./store-queries.ts";

/** The script's exit status if the service has none of the clients. */
export const NO_CLIENT = 97;

/** An entry point resolves `NAME_FILE` only for the server, so `setting` does it again. */
const SETTINGS = String.raw`
setting() {
  for name; do
    eval "value=\$$name file=\$$name""_FILE"
    if [ -n "$value" ]; then printf %s "$value"; return; fi
    if [ -n "$file" ]; then
      while IFS= read -r line || [ -n "$line" ]; do printf '%s\n' "$line"; done <"$file"
      return
    fi
  done
}
has() { command -v "$1" >/dev/null; }
`;

/** In Bitnami's image, the user owns only one database, and `postgres` may have its own password. */
const POSTGRES = String.raw`
count_postgres() {
  PGUSER=$(setting POSTGRES_USER POSTGRESQL_USERNAME POSTGRESQL_USER POSTGRES_USERNAME) || exit
  password=$(setting POSTGRESQL_POSTGRES_PASSWORD POSTGRES_POSTGRES_PASSWORD) || exit
  if [ -n "$password" ]; then PGUSER=; else password=$(setting POSTGRES_PASSWORD POSTGRESQL_PASSWORD) || exit; fi
  [ -z "$POSTGRESQL_PORT_NUMBER" ] || export PGPORT="$POSTGRESQL_PORT_NUMBER"
  [ -n "$PGUSER" ] || PGUSER=postgres
  [ -z "$password" ] || export PGPASSWORD="$password"
  if [ -r "$PGDATA/postmaster.pid" ]; then
    { read -r _; read -r _; read -r _; read -r port; read -r folder; } <"$PGDATA/postmaster.pid"
    export PGPORT="$port" PGHOST="$folder"
    [ -n "$folder" ] || PGHOST=localhost
  fi
  export PGUSER PGCLIENTENCODING=UTF8
  export PGOPTIONS="-c statement_timeout=$FAULTLINE_TIMEOUT_MS -c row_security=off"
  set -- psql -XqAtw -v ON_ERROR_STOP=1 -d postgres
  databases=$("$@" -c 'SELECT oid FROM pg_database WHERE datallowconn AND NOT datistemplate') || exit
  for database in $databases; do
    printf '%s\n' "\\set database $database" "$FAULTLINE_POSTGRES"
  done | "$@"
}
`;

/** If the environment does not give root's password, the application's user counts its database. */
const MYSQL = String.raw`
count_mysql() {
  user=root
  MYSQL_PWD=$(setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD) || exit
  unknown=$(setting MARIADB_RANDOM_ROOT_PASSWORD MYSQL_RANDOM_ROOT_PASSWORD MARIADB_ROOT_PASSWORD_HASH)
  is_open=$(setting MARIADB_ALLOW_EMPTY_ROOT_PASSWORD MYSQL_ALLOW_EMPTY_PASSWORD)
  [ -n "$MYSQL_PWD$unknown$is_open" ] || unknown=$(setting MARIADB_USER MYSQL_USER)
  if [ -n "$unknown" ]; then
    user=$(setting MARIADB_USER MYSQL_USER) || exit
    MYSQL_PWD=$(setting MARIADB_PASSWORD MYSQL_PASSWORD) || exit
    [ -n "$user" ] || { echo "its environment has neither root's password nor a user" >&2; exit 1; }
  fi
  export MYSQL_PWD
  set -- "$1" --protocol=socket -hlocalhost --user="$user" --default-character-set=utf8mb4 -BNr
  statements=$("$@" -e "$FAULTLINE_MYSQL") || exit
  printf '%s\n' "SET sql_mode = '';" 'SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ;' \
    'START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY;' "$statements" | "$@"
}
`;

/**
 * The `mongo` shell cannot read its environment, so the login goes to standard input. The name of
 * the server's socket has its port.
 */
const MONGODB = `
count_mongodb() {
  user=$(setting MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER) || exit
  password=$(setting MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD) || exit
  if [ -z "$password" ]; then user=; elif [ -z "$user" ]; then user=root; fi
  port=$MONGODB_PORT_NUMBER
  for socket in /tmp/mongodb-27017.sock /tmp/mongodb-*.sock; do
    [ -z "$port" ] && [ -S "$socket" ] && port=\${socket#*-} && port=\${port%.sock}
  done
  printf '%s\\n%s\\n%s' "$FAULTLINE_TIMEOUT_MS" "$user" "$password" |
    "$1" --quiet --norc --port "\${port:-27017}" --eval "$FAULTLINE_MONGODB"
}
`;

/** An image may have the clients of other stores too, so the one whose server answers counts. */
export const STORE_SCRIPT = `${SETTINGS}${POSTGRES}${MYSQL}${MONGODB}
status=${NO_CLIENT}
ask() { ("$@") && exit; status=$?; }
if has psql; then ask count_postgres; fi
if has mariadb; then ask count_mysql mariadb; elif has mysql; then ask count_mysql mysql; fi
if has mongosh; then ask count_mongodb mongosh; elif has mongo; then ask count_mongodb mongo; fi
exit "$status"
`;

/** What the script needs in its environment. */
export function storeVariables(timeoutMs: number): Readonly<Record<string, string>> {
  return {
    FAULTLINE_POSTGRES: postgresQuery(),
    FAULTLINE_MYSQL: mysqlQuery(),
    FAULTLINE_MONGODB: mongodbQuery(),
    FAULTLINE_TIMEOUT_MS: `${Math.ceil(timeoutMs)}`,
  };
}
