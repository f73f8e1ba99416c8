/**
 * Applications that lose their last unsynced writes at a failover, as docs/guides/bugs-found.md
 * explains. Each run must name the files, and pass with its remedy.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Test } from "tap";
import { withLinesOf } from "../../harness/workload/requests/shop.ts";
import { inProject, latestVerdict } from "../../support/stacks.ts";

export const UNSYNCED_STACKS = [
  { name: "pocketbase", cause: /lacked the data of .*data\.db-wal.*synchronous=FULL/ },
  { name: "verdaccio", cause: /lacked the (data|name) of .*lib-\d+/ },
  { name: "kinto", cause: /lacked the (data|name) of .*letter-\d+\.txt/ },
  { name: "node-red", cause: /lacked the rename to flows\.json/ },
  { name: "meilisearch", cause: /lacked the (data|name) of .*update_files/ },
] as const;

export async function failsUntilRemedied(t: Test, cwd: string, cause: RegExp): Promise<void> {
  const run = async (guest: string, requests: string, wanted: number): Promise<void> => {
    const command = `run level2/kill-active --guest ${guest} --workload ./${requests} --failovers 4 --rate 5 --workload-option drainMs=5s`;
    const { status, out, err } = await inProject(cwd, command);
    t.comment(out);
    t.equal(status, wanted, `exit status with ${guest} and ${requests}`, { err });
  };
  await run("./compose.yml", "requests.http", 1);
  const { stories = [] } = latestVerdict(cwd);
  t.match(stories[0], { check: "durability", remedy: cause });
  if (existsSync(join(cwd, "remedy.yml")))
    return run("./compose.yml,./remedy.yml", "requests.http", 0);
  // A process reads each request file once.
  const file = readFileSync(join(cwd, "requests.http"), "utf8");
  writeFileSync(join(cwd, "allowed.http"), withLinesOf(stories, file));
  await run("./compose.yml", "allowed.http", 0);
  t.ok(latestVerdict(cwd).checks.some(({ code }) => code === "allowed"));
}
