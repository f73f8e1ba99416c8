/**
 * What store-script.ts gives to each server's client. Each prints lines of JSON that add up to a
 * table: `[database, schema, table, rows, {column: [filled, sum, weighted, digest, lowest, highest]}]`.
 * The schema is null if the server has none. Rows that may hold an id have lines of their own, which
 * end with the `{row}`. No other row leaves the store. A row may also come without figures, as
 * `[database, schema, table, {row}]`.
 */
import { idPrefixes } from "../ids.ts";
import { WEIGHT_MAX } from "./tally.ts";

/** A longer cell is printed as a hash and its ids, which keeps uploads out of the output. */
const CELL_MAX = 4_096;
const DATE = "[0-9]{4}-[0-9]{2}-[0-9]{2}";
const TIME = `${DATE}|[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]+)?`;
/** It also keeps NaN and infinity out of the sums. */
const IS_SAFE = `BETWEEN ${Number.MIN_SAFE_INTEGER} AND ${Number.MAX_SAFE_INTEGER}`;
/** A regular expression for what may be an id. */
const idPattern = (prefixes = idPrefixes()): string =>
  `(${prefixes.join("|")})[0-9]{${10 - (prefixes[0]?.length ?? 0)}}`;

/**
 * A table that inherits, as a partition does, is measured with its parent. The rollback after each
 * table frees its locks, and keeps the snapshot.
 */
export const postgresQuery = (id = idPattern()): string => String.raw`
SELECT 'dbname=''' || regexp_replace(datname, $$(['\\])$$, $$\\\1$$, 'g') || '''' AS target
FROM pg_database WHERE oid = :database \gset
\connect -reuse-previous=on :target
SELECT 'SET jit = off' FROM pg_settings WHERE name = 'jit' \gexec
BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;
SAVEPOINT unlocked;
SELECT format($$SELECT %1$L || '0,{' || %2$L || '}]' UNION ALL
  SELECT concat(%1$L, count(*), ',{', array_to_string(ARRAY[%3$s]::text[], ','), '},', CASE
    WHEN octet_length(line) > ${CELL_MAX} THEN (SELECT json_object_agg(key, CASE
      WHEN length(value::text) <= ${CELL_MAX} THEN value
      ELSE to_json(concat_ws(' ', '#' || to_hex(hashtext(regexp_replace(value::text, '${id}|${TIME}', '', 'g'))),
        (SELECT string_agg(it[1], ' ') FROM regexp_matches(value::text, '(${id})(?![0-9])', 'g') it)))
      END) FROM json_each(line::json))::text
    ELSE coalesce(line, 'null') END, ']')
  FROM (SELECT CASE WHEN %8$s LIKE ANY ('{%%${idPrefixes().join("%%,%%")}%%}')
      AND row_to_json(cells.*)::text ~ '${id}[^0-9]' THEN row_to_json(cells.*)::text END,
      1 + coalesce(%4$s, 0)::int8 %% ${WEIGHT_MAX}, cells.*
    FROM (SELECT %5$s FROM %6$s OFFSET 0) cells OFFSET 0) measured(line, weight%7$s) GROUP BY line$$,
  concat('[', to_json(current_database()), ',', to_json(nspname), ',', to_json(relname), ','),
  coalesce(names, ''), figures, coalesce(first_hash, '0'), cells, c.oid::regclass, aliases, coalesce(texts, $$''$$)),
  'ROLLBACK TO unlocked'
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace, LATERAL (
  SELECT string_agg(to_json(attname) || ':[]', ',' ORDER BY attnum) AS names,
    string_agg(',c' || attnum, '' ORDER BY attnum) AS aliases,
    'array_to_string(ARRAY[' || string_agg(format('cells.%I::text', attname), ',') || $$], ' ')$$ AS texts,
    (array_agg(format(hash, 'cells.' || quote_ident(attname)) ORDER BY attnum))[1] AS first_hash,
    string_agg(format(CASE
      WHEN output ~ '^(int[248]|float[48]|bool)out$' THEN '%1$I'
      WHEN is_number THEN '%1$I::numeric'
      WHEN output = 'byteaout' THEN $$CASE WHEN length(%1$I) > ${CELL_MAX}
        AND %1$I NOT LIKE ALL ('{%%${idPrefixes().join("%%,%%")}%%}'::bytea[]) THEN '#' || left(md5(%1$I), 8)
        ELSE regexp_replace(encode(%1$I, 'escape'), '(\\[0-7]{3})(${id})', '\1 \2', 'g') END$$
      WHEN typcategory IN ('A', 'C') THEN 'to_json(%1$I)::text COLLATE "C"'
      ELSE '%1$I::text COLLATE "C"' END || ' AS %1$I', attname), ',' ORDER BY attnum) AS cells,
    string_agg(format('%2$L || json_build_array(' || CASE
      WHEN is_number THEN $$count(%1$s), sum(%3$s) %4$s, sum(%3$s * weight) %4$s,
        sum(hashtext(%1$s::text) & ${2 ** 28 - 1}), min(%1$s) %4$s, max(%1$s) %4$s)$$
      ELSE $$count(NULLIF(%1$s::text, '')), 0, 0, sum($$ || hash || '))' END,
      'c' || attnum, to_json(attname) || ':',
      'c' || attnum || CASE WHEN output ~ '^float' THEN '::numeric' ELSE '' END,
      'FILTER (WHERE c' || attnum || ' ${IS_SAFE})'), ',' ORDER BY attnum) AS figures
  FROM pg_attribute JOIN pg_type t ON t.oid = atttypid, LATERAL (SELECT typoutput::text AS output,
    typoutput::text ~ '^(int[248]|float[48]|numeric_|cash_)out$' AS is_number,
    CASE WHEN typcategory IN ('D', 'T') THEN '(%1$s IS NOT NULL)::int'
      ELSE $$CASE WHEN %1$s::text LIKE '____-__-__%%' AND %1$s::text ~ '^${DATE}' THEN 1
        ELSE hashtext(NULLIF(%1$s::text, '')) & ${2 ** 28 - 1} END$$ END AS hash) kind
  WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) columns
WHERE relkind IN ('r', 'p') AND nspname NOT IN ('pg_catalog', 'information_schema')
  AND (relpersistence = 'p' OR relpersistence = 'u' AND NOT pg_is_in_recovery())
  AND c.oid NOT IN (SELECT inhrelid FROM pg_inherits) \gexec
COMMIT;
`;

/** An expression of MySQL for the text, with the value of an expression in place of each `<name>`. */
function filled(text: string, values: Readonly<Record<string, string>>): string {
  const quoted = text.replaceAll("'", "''");
  return `CONCAT('${quoted.replace(/<(\w+)>/g, (_, name: string) => `', ${values[name]}, '`)}')`;
}

const nameOf = (name: string): string => `CONCAT('\`', REPLACE(${name}, '\`', '\`\`'), '\`')`;
const literalOf = (text: string): string => `CONCAT('CONVERT(0x', HEX(${text}), ' USING utf8mb4)')`;
const jsonOf = (name: string): string => `JSON_QUOTE(CONVERT(${name} USING utf8mb4))`;
const MYSQL_HASH = `IF(<cell> LIKE '____-__-__%' AND LEFT(<cell>, 10) REGEXP '${DATE}', 1, CRC32(<cell>) >> 4)`;

/** MySQL gives up a search that starts at too many places, so this one starts only at marks. */
function mayHoldId(text: string): string {
  const marked = idPrefixes().reduce((all, it) => `REPLACE(${all}, '${it}', '~${it}')`, text);
  return `(${marked} REGEXP '~(~?[0-9]){10}([^0-9]|$)')`;
}

/** Lists a text for each column: one for numbers, one for the types that match, one for others. */
function eachColumn(ofNumber: string, ofOther: string, types = "^$", ofTypes = ofOther): string {
  const cell = "CONCAT('c', ordinal_position)";
  const key = literalOf(`CONCAT(${jsonOf("column_name")}, ':')`);
  const values = { cell, key, name: nameOf("column_name") };
  return `GROUP_CONCAT(CASE WHEN numeric_precision IS NOT NULL THEN ${filled(ofNumber, values)}
    WHEN CONVERT(data_type USING utf8mb4) REGEXP '${types}' THEN ${filled(ofTypes, values)}
    ELSE ${filled(ofOther, values)} END ORDER BY ordinal_position)`;
}

/**
 * Prints the statements that measure. They are in hex, so the client reads no name as its command.
 * The figures of a single row are the same expressions without their aggregates.
 */
export function mysqlQuery(): string {
  const number = `IF(<cell> ${IS_SAFE}, <cell>, NULL)`;
  const figures = eachColumn(
    `CONCAT(<key>, JSON_ARRAY(SUM(<cell> IS NOT NULL) + 0, SUM(${number}), SUM(${number} * weight),
      SUM(CRC32(<cell>) >> 4), MIN(${number}), MAX(${number})))`,
    `CONCAT(<key>, JSON_ARRAY(SUM(SIGN(LENGTH(<cell>))), 0, 0, SUM(${MYSQL_HASH})))`,
    "^(date|time|year)",
    "CONCAT(<key>, JSON_ARRAY(SUM(SIGN(LENGTH(<cell>))), 0, 0, SUM(SIGN(LENGTH(<cell>)))))",
  );
  const parts = {
    figures,
    ownFigures: `REPLACE(REPLACE(REPLACE(${figures}, 'SUM(', '('), 'MIN(', '('), 'MAX(', '(')`,
    cells: eachColumn(
      "<name> + 0 <cell>",
      "CONVERT(<name> USING utf8mb4) COLLATE utf8mb4_bin <cell>",
      "blob|binary|geom|point|linestring|polygon|vector",
      "CONVERT(CONVERT(CONCAT(<name>) USING latin1) USING utf8mb4) COLLATE utf8mb4_bin <cell>",
    ),
    row: eachColumn(
      "CONCAT(<key>, IFNULL(<cell>, 'null'))",
      `CONCAT(<key>, IFNULL(JSON_QUOTE(IF(LENGTH(<cell>) > ${CELL_MAX} AND NOT ${mayHoldId("<cell>")},
        CONCAT('#', HEX(CRC32(<cell>))), <cell>)), 'null'))`,
    ),
    head: literalOf(
      `CONCAT('[', ${jsonOf("MIN(table_schema)")}, ',null,', ${jsonOf("MIN(table_name)")}, ',')`,
    ),
    table: `${nameOf("MIN(table_schema)")}, '.', ${nameOf("MIN(table_name)")}`,
    cell: "CONCAT('c', MIN(ordinal_position))",
    aliases: "GROUP_CONCAT('c', ordinal_position)",
  };
  const rows = `(SELECT cells.*, CAST(1 + IFNULL(${MYSQL_HASH}, 0) % ${WEIGHT_MAX} AS SIGNED) weight
    FROM (SELECT <cells> FROM <table>) cells) weighed WHERE`;
  const isPrinted = mayHoldId("CONCAT_WS(' ', <aliases>)");
  const statement = `SELECT CONCAT(<head>, COUNT(*), ',{', CONCAT_WS(',', <figures>), '}]')
    FROM ${rows} NOT ${isPrinted} UNION ALL
    SELECT CONCAT(<head>, '1,{', CONCAT_WS(',', <ownFigures>), '},{', CONCAT_WS(',', <row>), '}]')
    FROM ${rows} ${isPrinted}`;
  return `SET SESSION sql_mode = '', group_concat_max_len = ${2 ** 24};
SELECT CONCAT('SET @look = ', ${literalOf(filled(statement, parts))}, '; PREPARE looking FROM @look; EXECUTE looking;')
FROM information_schema.columns
WHERE CAST(table_schema AS BINARY) NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
  AND CONCAT(HEX(table_schema), '.', HEX(table_name)) IN (
    SELECT CONCAT(HEX(table_schema), '.', HEX(table_name)) FROM information_schema.tables
    WHERE table_type IN ('BASE TABLE', 'SYSTEM VERSIONED'))
GROUP BY HEX(table_schema), HEX(table_name)`;
}

/** The body of a function that returns the lines for some documents of one collection. */
const mongodbMeasure = (id = idPattern()): string => String.raw`
function plain(key, value) {
  const type = this[key] && this[key]._bsontype;
  if (type === "Timestamp") return new Date(this[key].t * 1000);
  if (type === "Binary" && this[key].sub_type === 0) return this[key].buffer.toString("latin1");
  const isNumber = type === "Long" || typeof value === "number";
  const digits = isNumber ? String(value) : value && (value.$numberLong || value.$numberDecimal);
  return !digits ? value : Math.abs(digits) <= Number.MAX_SAFE_INTEGER ? Number(digits) : digits;
}
function hashOf(text) {
  let hash = 0;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ (hash >>> 15) ^ text.charCodeAt(at), 0x9e3779b1);
  return hash >>> 4;
}
const others = Object.create(null);
const lines = [];
for (const document of documents) {
  const json = JSON.stringify(document, plain);
  const row = JSON.parse(json);
  const columns = /${id}[^0-9]/.test(json) ? Object.create(null) : others;
  let weight = 0;
  for (const [name, value] of Object.entries(row)) {
    const text = value === null ? "" : typeof value === "string" ? value : JSON.stringify(value);
    const hash = /^${DATE}/.test(text) ? 1 : hashOf(text);
    const number = typeof value === "number" ? value : undefined;
    const [filled = 0, sum = 0, weighted = 0, digest = 0, lowest = number, highest = number] = columns[name] || [];
    weight = weight || 1 + (hash % ${WEIGHT_MAX});
    columns[name] = [filled + (text ? 1 : 0), sum + (number || 0), weighted + (number || 0) * weight,
      digest + hash, number < lowest ? number : lowest, number > highest ? number : highest];
    if (columns === others || text.length <= ${CELL_MAX}) continue;
    const ids = text.match(/${id}(?![0-9])/g) || [];
    row[name] = ["#" + hashOf(text.replace(/${id}|${TIME}/g, "")).toString(16), ...ids].join(" ");
  }
  if (columns !== others) lines.push(JSON.stringify([...table, 1, columns, row]));
}
return [JSON.stringify([...table, documents.length - lines.length, others]), ...lines].join("\n");
`;

/**
 * The server cannot search a whole document, so the shell measures. mongosh would rewrite that code
 * to await each value, unless `Function` compiles it. Only a replica set has snapshots, from 5.0
 * (wire version 13), and only of plain collections.
 */
export const mongodbQuery = (): string => String.raw`
const input = typeof process === "undefined" ? cat("/dev/stdin") : require("fs").readFileSync(0, "utf8");
const [timeoutMs, user, ...password] = input.split("\n");
const measure = Function("table", "documents", ${JSON.stringify(mongodbMeasure())});
function run(name, command) {
  const reply = db.getSiblingDB(name).runCommand(command);
  if (!reply.ok) throw new Error(reply.errmsg);
  return reply;
}
if (user) db.getSiblingDB("admin").auth(user, password.join("\n"));
db.getMongo().setReadPref("primaryPreferred");
for (const { name } of run("admin", { listDatabases: 1, nameOnly: true }).databases) {
  if (name === "local" || name === "config") continue;
  const infos = db.getSiblingDB(name).getCollectionInfos();
  const { maxWireVersion, lastWrite } = run("admin", { isMaster: 1 });
  const atClusterTime = maxWireVersion >= 13 && lastWrite && lastWrite.opTime.ts;
  for (const { name: collection, type, options } of infos) {
    if (type === "view" || collection.startsWith("system.")) continue;
    let command = { find: collection, batchSize: 10000, maxTimeMS: Number(timeoutMs) };
    if (atClusterTime && type === "collection" && !options.capped) command.readConcern = { level: "snapshot", atClusterTime };
    while (command) {
      const { id, firstBatch, nextBatch } = run(name, command).cursor;
      print(measure([name, null, collection], firstBatch || nextBatch));
      command = Number(id) !== 0 && { getMore: id, collection, batchSize: 10000 };
    }
  }
}
`;
