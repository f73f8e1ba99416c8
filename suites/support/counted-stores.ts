/** Database servers on this machine, and a service that has nothing but `sh` and their client. */
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { createInterface } from "node:readline";
import { execa, type Options } from "execa";
import type { Test } from "tap";
import type { NoResult } from "../../harness/rig/services.ts";
import { count } from "../../harness/workload/requests/commands/count.ts";
import type { Look } from "../../harness/workload/requests/commands/look.ts";
import { nextId } from "../../harness/workload/requests/ids.ts";
import { LocalServices } from "./local-services.ts";
import {
  figuresIn,
  insertOf,
  type Run,
  type Store,
  tableIn,
  testContents,
  testRecentRows,
} from "./store-contents.ts";

export const PASSWORD = `o'pen "se$ame" \\ é`;
export const ODD_NAMES = [
  'a"b',
  "a'b",
  "a.b",
  "a b;",
  "a`b",
  "a\\",
  "Größe",
  "a\nb",
  "%s:x",
  "errors",
];
export const oddCounts = (names = ODD_NAMES) => Object.fromEntries(names.map((it) => [it, 1]));

/** A test, or a benchmark. */
export interface Owner {
  teardown(cleanUp: () => unknown): void;
}

/** Its path is short enough for a socket. It has `PASSWORD` in the file `secret`. */
export function scratchFolder(t: Owner): string {
  const folder = mkdtempSync(join(tmpdir(), "faultline-count-"));
  chmodSync(folder, 0o777);
  writeFileSync(join(folder, "secret"), `${PASSWORD}\n`);
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Resolves once the server has printed `ready`, with the function that stops it. */
export async function startServer(
  t: Owner,
  [program = "", ...args]: readonly string[],
  ready: RegExp,
  options: Pick<Options, "env" | "uid" | "gid" | "cwd" | "killSignal"> = {},
): Promise<() => Promise<void>> {
  const server = execa(program, args, {
    killSignal: "SIGKILL",
    ...options,
    all: true,
    reject: false,
  });
  const stop = async (): Promise<void> => {
    server.kill();
    await server;
  };
  t.teardown(stop);
  await new Promise<void>((resolve, reject) => {
    createInterface(server.all).on("line", (line) => ready.test(line) && resolve());
    void server.then(({ all }) => reject(new Error(`${program} exited: ${all}`)));
  });
  return stop;
}

/** `COUNT db` in a service with these programs and this environment. */
export function counterOf(folder: string, programs: readonly string[], env: NodeJS.ProcessEnv) {
  const bin = mkdtempSync(join(folder, "bin-"));
  for (const program of ["/bin/sh", ...programs])
    symlinkSync(program, join(bin, basename(program)));
  mkdirSync(join(bin, "home"));
  const services = new LocalServices(join(bin, "home"), { ...env, PATH: bin });
  const command = { kind: "count", service: "db" } as const;
  const look = () => count(command, services, 60_000);
  return Object.assign(async () => rowsOf(await look()), {
    look,
    services,
    env: { ...env, PATH: bin },
  });
}

export function rowsOf(look: Look | NoResult) {
  if ("error" in look) return look;
  return Object.fromEntries([...look].map(([name, { rows }]) => [name, rows]));
}

async function testMysqlContents(t: Test, look: Store["look"], run: Run) {
  const id = nextId();
  const wide = Array.from({ length: 1_000 }, (_, index) => `n${index} int DEFAULT 2`);
  await run(`CREATE DATABASE more; USE more;
    CREATE TABLE accounts (owner varchar(40), balance decimal(14, 2), note text, seen datetime);
    CREATE TABLE wide (${wide.join()}); INSERT INTO wide (n0) VALUES (1), (${id});
    CREATE TABLE kinds (\`a"'\`\`<b> SUM(\` int(5) zerofill, weight bigint unsigned, c1 double, bits bit(3),
      bytes blob, upload longblob, doc json, place point, kind enum('x'), clock time, born year,
      old varchar(9) CHARACTER SET latin1, twice int AS (bits * 2), numbers longtext);
    INSERT INTO kinds VALUES
      (5, ~0, -1e300, 5, CONCAT(0xff, '${id}'), REPEAT(0xfe, 9999), '[1]', POINT(1, 2), 'x', NOW(), 2020, 'é', DEFAULT, ''),
      (6, 1, -0.5, 1, 0xff, '', '{}', POINT(3, 4), NULL, NOW(), 2021, '', DEFAULT, REPEAT('1100 ', 1000000));`);
  await testRecentRows(t, { look, fill: (rows) => run(`USE more; ${insertOf(rows)}`) });
  await testContents(t, { look, fill: (rows) => run(`USE more; ${insertOf(rows)}`) });
  const seen = await look();
  t.hasStrict(tableIn(seen, "wide").columns.get("n999"), { filled: 2, sum: 4 });
  const kinds = tableIn(seen, "kinds");
  t.equal(figuresIn(kinds, "sum"), "11 1 -0.5 6 0 0 0 0 0 0 0 0 12 0");
  t.equal(figuresIn(kinds, "filled"), "2 2 2 2 2 1 2 2 1 2 2 1 2 1");
  t.match(kinds.rowsWithIds, [
    {
      "a\"'`<b> SUM(": 5,
      weight: "18446744073709551615",
      bytes: `ÿ${id}`,
      upload: /^#\w+$/,
      doc: [1],
      old: "é",
    },
  ]);
  await run("DROP DATABASE more");
}

/** What MySQL and MariaDB share. Root has no password yet. */
export async function testMysql(t: Test, folder: string, client: string): Promise<void> {
  const socket = { MYSQL_UNIX_PORT: join(folder, "socket") };
  const quoted = (name: string) => `\`${name.replaceAll("`", "``")}\``;
  const hex = (text: string) => `CONVERT(0x${Buffer.from(text).toString("hex")} USING utf8mb4)`;
  const run = (statements: readonly string[]) =>
    execa(client, ["--no-defaults", "-uroot", "--default-character-set=utf8mb4"], {
      env: socket,
      input: statements.map((it) => `SET @s = ${hex(it)}; PREPARE s FROM @s; EXECUTE s;`).join(""),
    });
  const counter = (env: NodeJS.ProcessEnv) => counterOf(folder, [client], { ...socket, ...env });
  t.strictSame(await counter({})(), {}, "no table, and no password");
  await run([
    ...["CREATE DATABASE shop", "CREATE DATABASE `o``ther`"],
    ...ODD_NAMES.map((name) => `CREATE TABLE shop.${quoted(name)} AS SELECT 1 AS n`),
    "CREATE TABLE shop.orders (n int) PARTITION BY HASH (n) PARTITIONS 3",
    "INSERT INTO shop.orders VALUES (1), (2), (3)",
    "CREATE TABLE `o``ther`.orders (n int) ENGINE = MyISAM",
    "CREATE VIEW shop.recent AS SELECT * FROM shop.orders",
  ]);
  await testMysqlContents(t, counter({}).look, (input) =>
    execa(client, ["--no-defaults", "-uroot", "--default-character-set=utf8mb4"], {
      env: socket,
      input,
    }),
  );
  const password = `'${PASSWORD.replace(/['\\]/g, "\\$&")}'`;
  const input = `CREATE USER app@localhost IDENTIFIED BY ${password}; GRANT ALL ON shop.* TO app@localhost;
    ALTER USER root@localhost IDENTIFIED BY ${password};`;
  await execa(client, ["--no-defaults", "-uroot", "--default-character-set=utf8mb4"], {
    env: socket,
    input,
  });
  const all = { ...oddCounts(), "shop.orders": 3, "o`ther.orders": 0 };
  t.strictSame(await counter({ MYSQL_ROOT_PASSWORD: PASSWORD, MYSQL_HOST: "db" })(), all);
  t.strictSame(await counter({ MARIADB_ROOT_PASSWORD_FILE: join(folder, "secret") })(), all);
  const ofUser = { MYSQL_USER: "app", MYSQL_PASSWORD: PASSWORD };
  const own = { ...oddCounts(), orders: 3 };
  t.strictSame(await counter({ ...ofUser, MYSQL_RANDOM_ROOT_PASSWORD: "1" })(), own);
  t.strictSame(await counter(ofUser)(), own, "the environment has only the user's login");
  const psql = join(folder, "psql");
  writeFileSync(psql, "#!/bin/sh\necho no server >&2; exit 2", { mode: 0o755 });
  const withBoth = counterOf(folder, [psql, client], { ...socket, ...ofUser });
  t.strictSame(await withBoth(), own, "the image also has the client of another store");
  const refused = await counter({ MYSQL_ROOT_PASSWORD: "swordfish" })();
  t.match(refused, { error: /^cannot count the rows of db \(exit status 1\): .*Access denied/ });
  t.notMatch(refused, { error: /swordfish/ });
}
