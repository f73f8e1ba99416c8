/**
 * Applications that lose their last unsynced writes at a failover, as docs/guides/bugs-found.md
 * explains. Each run must name the files, and pass with its remedy.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Test } from "tap";
import type { Story } from "../../../harness/record/story.ts";
import { inProject, latestVerdict } from "../../support/stacks.ts";

export const UNSYNCED_STACKS = [
  { name: "pocketbase", cause: /lacked the data of .*data\.db-wal.*synchronous=FULL/ },
  { name: "verdaccio", cause: /lacked the (data|name) of .*lib-\d+/ },
  { name: "kinto", cause: /lacked the (data|name) of .*letter-\d+\.txt/ },
  { name: "node-red", cause: /lacked the rename to flows\.json/ },
  { name: "meilisearch", cause: /lacked the (data|name) of .*update_files/ },
] as const;

/** Puts the line that a failure has printed where it says. */
function withAllowance(file: string, { line, above }: NonNullable<Story["allow"]>): string {
  const names = above.map((place) => (place === "the write" ? "write" : place.split(" ")[0]));
  return names.reduce(
    (text: string, name) => text.replace(`# @name ${name}\n`, `$&${line}\n`),
    file,
  );
}

export async function failsUntilRemedied(t: Test, cwd: string, cause: RegExp): Promise<void> {
  const run = async (guest: string, requests: string, wanted: number): Promise<void> => {
    const command = `run level2/kill-active --guest ${guest} --workload ./${requests} --failovers 4 --rate 5 --workload-option drainMs=5s`;
    const { status, out, err } = await inProject(cwd, command);
    t.comment(out);
    t.equal(status, wanted, `exit status with ${guest} and ${requests}`, { err });
  };
  await run("./compose.yml", "requests.http", 1);
  const [story] = latestVerdict(cwd).stories ?? [];
  t.match(story, { check: "durability", remedy: cause });
  if (existsSync(join(cwd, "remedy.yml")))
    return run("./compose.yml,./remedy.yml", "requests.http", 0);
  // A process reads each request file once.
  const file = readFileSync(join(cwd, "requests.http"), "utf8");
  if (story?.allow) writeFileSync(join(cwd, "allowed.http"), withAllowance(file, story.allow));
  await run("./compose.yml", "allowed.http", 0);
  t.ok(latestVerdict(cwd).checks.some(({ code }) => code === "allowed"));
}
