/** What a `COUNT` read adds to a run of the guest book. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { median } from "simple-statistics";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import type { Bench } from "./bench.ts";
import { command } from "./failovers.ts";
import { atMost, fact, type Row } from "./row.ts";

const EXAMPLE = "./docs/examples/guestbook";
const BY_ID = `${EXAMPLE}/by-id.http`;

export async function countCost(bench: Bench): Promise<readonly Row[]> {
  const out = mkdtempSync(join(tmpdir(), "faultline-count-"));
  const counted = join(out, "counted.http");
  writeFileSync(counted, `${readFileSync(BY_ID, "utf8")}\n### read-tables\nCOUNT db\n`);
  const verdicts: string[] = [];
  const secondsOf = async (file: string, seed: number): Promise<number> => {
    bench.say(`count-cost: ${file}, seed ${seed}`);
    const inputs = ["--guest", `${EXAMPLE}/compose.yml`, "--workload", file];
    const words = ["run", "level2/kill-active", ...inputs, "--seed", String(seed), "--out", out];
    const { seconds, stdout } = await command(words, packageRoot());
    verdicts.push((JSON.parse(stdout) as { readonly verdict: string }).verdict);
    return seconds;
  };
  try {
    // The first run may build the images.
    await secondsOf(BY_ID, 1);
    const without: number[] = [];
    const withCount: number[] = [];
    for (let seed = 1; seed <= bench.count(2, 5); seed += 1) {
      without.push(await secondsOf(BY_ID, seed));
      withCount.push(await secondsOf(counted, seed));
    }
    const both = [without, withCount].map((seconds) => median(seconds).toFixed(1));
    return [
      fact("A run without `COUNT` and with it, s", both.join("; ")),
      atMost("What `COUNT` adds, s", median(withCount) - median(without), 5),
      atMost("Runs that did not pass", verdicts.filter((one) => one !== "pass").length, 0),
    ];
  } finally {
    rmSync(out, { recursive: true, force: true });
  }
}
