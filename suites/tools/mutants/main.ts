/**
 * Applies each mutant to a copy of the program, and counts the random plans until one fails.
 * Usage: npm run mutants -- [--only <text>] [--tries 20] [--resume] [--plans 500] [--minutes 60]
 * [--jobs 2]. See docs/CONTRIBUTING.md.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, resolve } from "node:path";
import { parseArgs } from "node:util";
import type { Level } from "../../../chaos/plan/system.ts";
import { LOCKSTEP_MUTATIONS } from "./mutations/lockstep.ts";
import type { Mutation } from "./mutations/mutation.ts";
import { POOL_MUTATIONS } from "./mutations/pool.ts";
import { MUTATIONS } from "./mutations.ts";
import { hunt, type Sought } from "./plant.ts";
import { finderOf, type HuntRow, inOrder, isSettled, renderTable, rowOf, rowsOf } from "./table.ts";

const PLANS_MAX = 500;
/** The distance between the first seeds of two tries, so that they share no plan. */
const TRY_SEEDS = 10_000;
const ROOT = resolve(import.meta.dirname, "../../../..");
const TABLE = resolve(ROOT, ".faultline/mutants.md");
const MISSED_STATUS = 1;

async function huntOne(mutation: Mutation, tries: number, runsMax: number) {
  const firstSeeds = Array.from({ length: tries }, (_, one) => 1 + one * TRY_SEEDS);
  const found = await hunt(ROOT, mutation, { firstSeeds, runsMax, level: levelOf(mutation) });
  process.stderr.write(`${mutation.name}: ${found.map(say).join(", ")}\n`);
  return found;
}

function levelOf(mutation: Mutation): Level {
  if (POOL_MUTATIONS.includes(mutation)) return 1;
  return LOCKSTEP_MUTATIONS.includes(mutation) ? 3 : 2;
}

/** The failure, if the unmutated program has it too; otherwise null. */
async function otherCause(found: readonly Sought[], level: Level): Promise<string | null> {
  for (const { runs, name, seed, isShort, isConfirmed } of found) {
    if (runs === null || isConfirmed === true) continue;
    // Loading the simulator takes about as long as finding a mutant.
    const { failureOf, planOf } = await import("./one-plan.ts");
    const why = await failureOf(planOf({ name, seed, isShort }, level));
    if (why !== null) return `${name} ${seed}: ${why[0]}`;
  }
  return null;
}

function say(sought: Sought): string {
  const { runs, name, seed } = sought;
  return runs === null ? "not found" : `${runs} (${name} ${seed}, ${finderOf(sought)})`;
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      tries: { type: "string" },
      resume: { type: "boolean", default: false },
      plans: { type: "string", default: String(PLANS_MAX) },
      minutes: { type: "string" },
      jobs: { type: "string", default: String(availableParallelism()) },
      only: { type: "string", default: "" },
    },
  });
  const tries = Number(values.tries ?? 1);
  const runsMax = Number(values.plans);
  const until = performance.now() + 60_000 * Number(values.minutes ?? Number.POSITIVE_INFINITY);
  const by = {
    runsMax,
    date: new Date().toISOString().slice(0, 10),
    commit: execFileSync("git", ["describe", "--always", "--dirty"], { encoding: "utf8" }).trim(),
  };
  mkdirSync(dirname(TABLE), { recursive: true });
  const known = existsSync(TABLE) ? rowsOf(readFileSync(TABLE, "utf8")) : [];
  const due = inOrder(
    MUTATIONS.filter((one) => one.beyondPlans === undefined && one.name.includes(values.only)),
    known,
  ).filter(({ name }) => !values.resume || !isSettled(known, { name, tries, runsMax }));
  const found = new Map<string, HuntRow>();
  const table = (): string => {
    const kept = values.tries === undefined ? [] : known.filter(({ name }) => !found.has(name));
    return renderTable([...kept, ...found.values()], MUTATIONS);
  };
  const work = async (): Promise<void> => {
    for (let mutation = due.shift(); mutation !== undefined; mutation = due.shift()) {
      if (performance.now() > until) return;
      const sought = await huntOne(mutation, tries, runsMax);
      const other = await otherCause(sought, levelOf(mutation));
      if (other !== null) {
        process.stderr.write(`${mutation.name}: not counted, fails without it too: ${other}\n`);
        process.exitCode = MISSED_STATUS;
        continue;
      }
      found.set(mutation.name, rowOf(mutation, sought, by));
      if (values.tries !== undefined) writeFileSync(TABLE, table());
    }
  };
  await Promise.all(Array.from({ length: Number(values.jobs) }, work));
  process.stdout.write(table());
  if ([...found.values()].some(({ worst }) => worst === null)) process.exitCode = MISSED_STATUS;
}

await main();
