/** The README's passing and failing run of the guest book, against those of 0.13.0. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { median } from "simple-statistics";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import type { Bench } from "./bench.ts";
import { command } from "./failovers.ts";
import { releasedRoot } from "./released-build.ts";
import { atMost, fact, type Row } from "./row.ts";

const EXAMPLE = "./docs/examples/guestbook";
const RUN = `run level2/kill-active --guest ${EXAMPLE}/compose.yml --workload ${EXAMPLE}/requests.http`;
const CASES = [
  { verdict: "pass", flags: "--failovers 10", transaction: "on", ratioMax: 1.1 },
  {
    verdict: "fail",
    flags: "--failovers 10 --workload-option drainMs=5s",
    transaction: "off",
    ratioMax: 1,
  },
] as const;

export async function countCost(bench: Bench): Promise<readonly Row[]> {
  const roots = [await releasedRoot(bench.say, "ad1bec5a"), packageRoot()];
  const out = mkdtempSync(join(tmpdir(), "faultline-count-"));
  const rows: Row[] = [];
  try {
    // The first runs may build the images.
    for (const root of roots) await command([...RUN.split(" "), "--out", out], root);
    for (const { verdict, flags, transaction, ratioMax } of CASES) {
      const times = roots.map((root) => ({ root, seconds: [] as number[] }));
      for (let seed = 1; seed <= bench.count(1, 3); seed += 1) {
        for (const { root, seconds } of times) {
          bench.say(`count-cost: ${verdict} in ${root}, seed ${seed}`);
          const words = [...`${RUN} ${flags} --seed ${seed}`.split(" "), "--out", out];
          const run = await command(words, root, { TRANSACTION: transaction });
          const found = (JSON.parse(run.stdout) as { readonly verdict: string }).verdict;
          if (found !== verdict) throw new Error(`expected ${verdict} in ${root}, got ${found}`);
          seconds.push(run.seconds);
        }
      }
      const [released = 0, current = 0] = times.map(({ seconds }) => median(seconds));
      rows.push(
        fact(`A ${verdict} in 0.13.0 and now, s`, `${released.toFixed(1)}; ${current.toFixed(1)}`),
        atMost(`The time of a ${verdict} over that of 0.13.0`, current / released, ratioMax),
      );
    }
    return rows;
  } finally {
    rmSync(out, { recursive: true, force: true });
  }
}
