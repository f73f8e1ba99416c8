/** Random plans on real servers. Needs etcd 3.4.16, redis-server, PostgreSQL and block devices. */
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { readSummary } from "../../../chaos/experiments/batch/summary-file.ts";
import type { ShrunkRun } from "../../../chaos/experiments/shrink/shrink-run.ts";
import { counted } from "../../../harness/check/wording.ts";
import type { RunEntry } from "../../../reports/ci/summary.ts";
import { faultline } from "../../support/command.ts";
import type { Bench } from "./bench.ts";
import { fact, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const SEARCH_SEEDS = 20;
const STEPS_MAX = 2;

export async function falseAlarms(bench: Bench): Promise<readonly Row[]> {
  return [
    await alarmsOf("etcd", bench.count(10, 100), bench),
    await alarmsOf("postgres", bench.count(10, 50), bench),
  ];
}

export async function knownBugs(bench: Bench): Promise<readonly Row[]> {
  return [
    ...(await search("One etcd node", "--system etcd --option members=1", bench)),
    ...(await search("Redis Sentinel", "--system redis-sentinel", bench)),
  ];
}

function alarmsOf(system: string, count: number, bench: Bench): Promise<Row> {
  return withRecords(async (out) => {
    bench.say(`${counted(count, "random plan")} on ${system}`);
    const runs = await runRandom(`--system ${system} --seeds 1..${count}`, out);
    const others = runs
      .filter(({ verdict }) => verdict.verdict !== "pass")
      .map(({ verdict }) => `seed ${verdict.seed}: ${verdict.verdict}`);
    return fact(
      `Random plans on ${system} ${runs[0]?.verdict.system?.version ?? ""}`,
      [`${runs.length - others.length} of ${count} passed at the first try`, ...others].join("; "),
      { target: "all pass", isMet: runs.length === count && others.length === 0 },
    );
  });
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
