/** Random plans on real servers. Needs etcd 3.4.16, redis-server, PostgreSQL and block devices. */
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { readSummary } from "../../../chaos/experiments/batch/summary-file.ts";
import type { ShrunkRun } from "../../../chaos/experiments/shrink/shrink-run.ts";
import type { RunEntry } from "../../../reports/ci/summary.ts";
import { faultline } from "../../support/command.ts";
import type { Bench } from "./bench.ts";
import { finderCost, plantedBugs } from "./finder.ts";
import { fact, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const SEARCH_SEEDS = 20;
const STEPS_MAX = 2;

/** The same runs give the density of the faults and the cost of checking. */
export function falseAlarms(bench: Bench): Promise<readonly Row[]> {
  return finderCost(bench);
}

export async function knownBugs(bench: Bench): Promise<readonly Row[]> {
  return [
    ...(await plantedBugs(bench)),
    ...(await search("One etcd node", "--system etcd --option members=1", bench)),
    ...(await search("Redis Sentinel", "--system redis-sentinel", bench)),
  ];
}

/** Runs seeds in order until one loses an acknowledged write, and shrinks that run. */
function search(what: string, flags: string, bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (out) => {
    const target = `seed ≤ ${SEARCH_SEEDS}`;
    for (let seed = 1; seed <= SEARCH_SEEDS; seed += 1) {
      bench.say(`${what}: seed ${seed}`);
      const [run] = await runRandom(`${flags} --seed ${seed}`, out);
      if (run?.verdict.verdict !== "fail" || run.verdict.lost.acknowledged === 0) continue;
      const name = `${what} ${run.verdict.system?.version}`;
      const { stdout, stderr } = await faultline("shrink runs/latest --json", out).ended;
      if (stdout === "") throw new Error(stderr);
      const { steps, reproduced } = JSON.parse(stdout) as ShrunkRun;
      return [
        fact(`${name}: first lost write`, `seed ${seed}`, { target, isMet: true }),
        fact(
          `${name}: steps after \`shrink\``,
          `${steps.after} of ${steps.before}; reproduces in ${reproduced?.failed} of ${reproduced?.of} runs`,
          { target: `≤ ${STEPS_MAX}`, isMet: steps.after <= STEPS_MAX },
        ),
      ];
    }
    return [fact(`${what}: first lost write`, "none", { target, isMet: false })];
  });
}

async function runRandom(flags: string, out: string): Promise<readonly RunEntry[]> {
  // It is the command's TMPDIR too, and under root PostgreSQL runs as nobody.
  chmodSync(out, 0o711);
  const { exitCode, stderr } = await faultline(`run swarm/everything ${flags} --out .`, out).ended;
  if (exitCode === undefined || exitCode > 3) throw new Error(stderr);
  return readSummary(join(out, "summary.json")).summary.runs;
}
