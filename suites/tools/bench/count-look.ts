/** What one `COUNT` takes to look at a large store. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { startPostgres } from "../../support/counted-postgres.ts";
import { PASSWORD } from "../../support/counted-stores.ts";
import { sqliteFileOf } from "../../support/sqlite-file.ts";
import type { Bench } from "./bench.ts";
import { atMost, fact, type Row } from "./row.ts";

const LOOK = fileURLToPath(new URL("./one-look.js", import.meta.url));

const forEachTable = (count: number, statementsOf: (name: string) => string): string =>
  Array.from({ length: count }, (_, index) => statementsOf(`t${index}`)).join("\n");

/** Both stores take it. */
const MILLION = forEachTable(
  500,
  (name) => `CREATE TABLE ${name} (id int, owner text, note text, price numeric, seen timestamp);
    INSERT INTO ${name} WITH RECURSIVE up(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM up WHERE n < 2000)
    SELECT n, 'user' || n || '@example.com', 'The note of order ' || n, n * 0.25, CURRENT_TIMESTAMP FROM up;`,
);
const INDEXED = forEachTable(
  4_000,
  (name) => `CREATE TABLE ${name} (a int UNIQUE, b int UNIQUE, c int UNIQUE);`,
);

/** In a process of its own, whose peak memory is then that of the look. */
async function lookIn(cwd: string, env: NodeJS.ProcessEnv, rows: number, ...path: string[]) {
  const { stdout } = await execa(process.execPath, [LOOK, ...path], { cwd, env, extendEnv: false });
  const [seconds = 0, megabytes = 0, seen] = JSON.parse(stdout) as readonly number[];
  if (seen !== rows) throw new Error(`COUNT saw ${seen} of ${rows} rows`);
  return { seconds, megabytes };
}

export async function countLook(bench: Bench): Promise<readonly Row[]> {
  const cleanUps: (() => unknown)[] = [];
  try {
    bench.say("count-look: filling the stores");
    const { folder, run, counter } = await startPostgres({
      teardown: (it) => cleanUps.unshift(it),
    });
    const { env } = counter({ POSTGRES_PASSWORD: PASSWORD });
    await run("postgres", MILLION);
    writeFileSync(join(folder, "sqlite"), await sqliteFileOf(MILLION));
    const looks = {
      PostgreSQL: await lookIn(folder, env, 1_000_000),
      SQLite: await lookIn(folder, { PATH: process.env["PATH"] }, 1_000_000, "sqlite"),
    };
    await run("postgres", forEachTable(500, (name) => `DROP TABLE ${name};`) + INDEXED);
    const { seconds } = await lookIn(folder, env, 0);
    return [
      ...Object.entries(looks).flatMap(([store, look]) => [
        atMost(`${store}, 500 tables and a million rows, s`, look.seconds, 10),
        atMost(`${store}, the same, peak memory of Node, MB`, look.megabytes, 300),
      ]),
      fact("PostgreSQL, 4,000 tables with three indexes each, s", seconds.toFixed(1)),
    ];
  } finally {
    for (const cleanUp of cleanUps) await cleanUp();
  }
}
