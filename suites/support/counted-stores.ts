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
import { LocalServices } from "./local-services.ts";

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

/** Its path is short enough for a socket. It has `PASSWORD` in the file `secret`. */
export function scratchFolder(t: Test): string {
  const folder = mkdtempSync(join(tmpdir(), "faultline-count-"));
  chmodSync(folder, 0o777);
  writeFileSync(join(folder, "secret"), `${PASSWORD}\n`);
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Resolves once the server has printed `ready`. */
export async function startServer(
  t: Test,
  [program = "", ...args]: readonly string[],
  ready: RegExp,
  options: Pick<Options, "env" | "uid" | "gid" | "cwd" | "killSignal"> = {},
): Promise<void> {
  const server = execa(program, args, {
    killSignal: "SIGKILL",
    ...options,
    all: true,
    reject: false,
  });
  t.teardown(async () => {
    server.kill();
    await server;
  });
  await new Promise<void>((resolve, reject) => {
    createInterface(server.all).on("line", (line) => ready.test(line) && resolve());
    void server.then(({ all }) => reject(new Error(`${program} exited: ${all}`)));
  });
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
  return Object.assign(async () => rowsOf(await look()), { look });
}

export function rowsOf(look: Look | NoResult) {
  if ("error" in look) return look;
  return Object.fromEntries([...look].map(([name, { rows }]) => [name, rows]));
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
