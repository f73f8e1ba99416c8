/**
 * The shell script with which `COUNT` asks a database server for the rows of its tables. It logs in
 * as the official images configure it, and needs nothing but `sh` and the server's client. For each
 * table it prints one line of JSON: `[database, schema, table, rows]`. The schema is null if the
 * server has none.
 */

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

/** A table that inherits, as a partition does, is counted with its parent. */
const POSTGRES = String.raw`
count_postgres() {
  PGUSER=$(setting POSTGRES_USER) && password=$(setting POSTGRES_PASSWORD) || exit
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

const POSTGRES_SQL = String.raw`
SELECT 'dbname=''' || regexp_replace(datname, $$(['\\])$$, $$\\\1$$, 'g') || '''' AS target
FROM pg_database WHERE oid = :database \gset
\connect -reuse-previous=on :target
BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;
SELECT format('SELECT json_build_array(current_database(), %1$L, %2$L, count(*)) FROM %1$I.%2$I',
  nspname, relname)
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE relkind IN ('r', 'p') AND relpersistence <> 't'
  AND nspname NOT IN ('pg_catalog', 'information_schema')
  AND c.oid NOT IN (SELECT inhrelid FROM pg_inherits) \gexec
COMMIT;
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
  printf '%s\n' 'SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ;' \
    'START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY;' "$statements" | "$@"
}
`;

/** Prints the statements that count. They are in hex, so the client reads no name as its command. */
const MYSQL_SQL = `
SELECT CONCAT('SET @count = CONVERT(0x', HEX(CONCAT(
    'SELECT JSON_ARRAY(CONVERT(0x', HEX(table_schema), ' USING utf8mb4), NULL, CONVERT(0x',
    HEX(table_name), ' USING utf8mb4), COUNT(*)) FROM \`', REPLACE(table_schema, '\`', '\`\`'),
    '\`.\`', REPLACE(table_name, '\`', '\`\`'), '\`')),
  ' USING utf8mb4); PREPARE counting FROM @count; EXECUTE counting;')
FROM information_schema.tables
WHERE table_type IN ('BASE TABLE', 'SYSTEM VERSIONED')
  AND CAST(table_schema AS BINARY) NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
`;

/** The `mongo` shell cannot read its environment, so the login goes to standard input. */
const MONGODB = String.raw`
count_mongodb() {
  user=$(setting MONGO_INITDB_ROOT_USERNAME) || exit
  password=$(setting MONGO_INITDB_ROOT_PASSWORD) || exit
  printf '%s\n%s\n%s' "$FAULTLINE_TIMEOUT_MS" "$user" "$password" |
    "$1" --quiet --norc --eval "$FAULTLINE_MONGODB"
}
`;

/**
 * Each command costs mongosh several milliseconds, so one counts many collections, from MongoDB 4.4
 * (wire version 9). Only a replica set has snapshots, from 5.0 (13), and only of plain collections.
 */
const MONGODB_JS = String.raw`
const input = typeof process === "undefined" ? cat("/dev/stdin") : require("fs").readFileSync(0, "utf8");
const [timeoutMs, user, ...password] = input.split("\n");
function run(name, command) {
  const reply = db.getSiblingDB(name).runCommand(command);
  if (!reply.ok) throw new Error(reply.errmsg);
  return reply;
}
if (user) db.getSiblingDB("admin").auth(user, password.join("\n"));
db.getMongo().setReadPref("primaryPreferred");
function count(name, collections, options) {
  const stagesOf = (index) => [{ $count: "rows" }, { $addFields: { index } }];
  const others = collections.slice(1).map((coll, index) => ({ $unionWith: { coll, pipeline: stagesOf(index + 1) } }));
  const pipeline = stagesOf(0).concat(others);
  const command = { aggregate: collections[0], pipeline, cursor: { batchSize: 1000 }, maxTimeMS: Number(timeoutMs) };
  const rows = collections.map(() => 0);
  for (const found of run(name, Object.assign(command, options)).cursor.firstBatch)
    rows[found.index] = Number(found.rows);
  print(collections.map((it, index) => JSON.stringify([name, null, it, rows[index]])).join("\n"));
}
for (const { name } of run("admin", { listDatabases: 1, nameOnly: true }).databases) {
  if (name === "local" || name === "config") continue;
  const plain = [];
  for (const info of db.getSiblingDB(name).getCollectionInfos()) {
    if (info.type === "view" || info.name.startsWith("system.")) continue;
    if (info.type === "collection" && !info.options.capped) plain.push(info.name);
    else count(name, [info.name], {});
  }
  const { maxWireVersion, lastWrite } = run("admin", { isMaster: 1 });
  const atClusterTime = maxWireVersion >= 13 && lastWrite && lastWrite.opTime.ts;
  const options = atClusterTime ? { readConcern: { level: "snapshot", atClusterTime } } : {};
  while (plain.length > 0) count(name, plain.splice(0, maxWireVersion >= 9 ? 100 : 1), options);
}
`;

/** An image may have the clients of other stores too, so the one whose server answers counts. */
export const STORE_SCRIPT = `${SETTINGS}${POSTGRES}${MYSQL}${MONGODB}
status=${NO_CLIENT}
messages=
ask() {
  if counts=$("$@"); then printf %s "$counts"; exit; else status=$?; fi
  messages="$messages
$counts"
}
if has psql; then ask count_postgres; fi
if has mariadb; then ask count_mysql mariadb; elif has mysql; then ask count_mysql mysql; fi
if has mongosh; then ask count_mongodb mongosh; elif has mongo; then ask count_mongodb mongo; fi
printf %s "$messages"
exit "$status"
`;

/** What the script needs in its environment. */
export function storeVariables(timeoutMs: number): Readonly<Record<string, string>> {
  return {
    FAULTLINE_POSTGRES: POSTGRES_SQL,
    FAULTLINE_MYSQL: MYSQL_SQL,
    FAULTLINE_MONGODB: MONGODB_JS,
    FAULTLINE_TIMEOUT_MS: `${Math.ceil(timeoutMs)}`,
  };
}
