/** What the hunt for planted mistakes says of each: a simulator that finds none of them shows nothing by finding nothing. */
import { spawnSync } from "node:child_process";
import { rowsOf } from "../mutants/table.ts";
import type { Bench } from "./bench.ts";
import { fact, type Row } from "./row.ts";

const SEEDS_MAX = 500;

export async function planted(bench: Bench): Promise<readonly Row[]> {
  bench.say("mutation testing");
  const run = spawnSync(process.execPath, ["dist/suites/mutants/main.js"], {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"],
  });
  const found = rowsOf(run.stdout);
  if (found.length === 0) throw new Error("mutation testing printed no results");
  const survivors = found.filter(({ worst }) => worst === null || worst > SEEDS_MAX);
  return Promise.resolve([
    fact(
      `mutants caught within ${SEEDS_MAX} plans`,
      `${found.length - survivors.length} of ${found.length}`,
      {
        target: "all",
        isMet: survivors.length === 0,
        by: survivors.map(({ name }) => name).join("; "),
      },
    ),
  ]);
}
