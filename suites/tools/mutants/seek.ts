/**
 * Runs plans against a mutant (a deliberate bug) until one fails, once from each first seed, and
 * prints the results as JSON. `swarm/<profile>` is a random plan; other names are scenarios.
 * Usage: node seek.js <plans at most> <level> <profile or ""> <first seed>...
 */
import type { Level } from "../../../chaos/plan/system.ts";
import { failureOf, planOf } from "./one-plan.ts";
import type { Sought } from "./plant.ts";
import { withoutMutant } from "./swap.ts";

/**
 * These run first, the scenarios with the `short` workload. They are ordered by the mutants that
 * each adds for its simulated steps.
 */
const OPENERS: Readonly<Record<Level, readonly string[]>> = {
  1: [],
  2: [
    ...["level2/protect-under-load", "splitsite/quorum-link-then-site-loss"],
    ...["power/both-staggered-stale-first", "swarm/everything", "split/resolved"],
    ...["level2/late-frames", "boot/old-image-of-a-former-start", "resync/crash-source"],
  ],
  3: [
    ...["level3/compared-kill-active", "level3/stop-keep-active"],
    ...["level3/migrate", "level3/hang-standby"],
  ],
};
/**
 * The scenarios add what random plans lack: checks of a split brain, and well-timed late frames.
 */
const TURNS = [
  ...["swarm/everything", "swarm/disk", "swarm/network", "swarm/everything", "swarm/site"],
  ...["swarm/power", "split/without-quorum", "split/resolved", "level2/late-frames"],
  ...["split/quorum-falls-silent", "swarm/grey"],
];
/** A join, a migration and a takeover last milliseconds. The scenarios aim at them. */
const LOCKSTEP_TURNS = [
  ...["level3/kill-active", "swarm/power", "level3/hang-standby", "swarm/everything"],
  ...["level3/migrate", "swarm/site", "level3/blackhole-active", "swarm/network"],
  ...["level3/bitflip-standby", "swarm/everything", "level3/dial-up-down", "swarm/everything"],
  ...["level3/dial-down-and-kill", "level3/stop-keep-standby"],
];

/** Once the parent is gone, nothing reads the results. */
const HUNTER = process.ppid;
const ORPHANED_STATUS = 1;

/** @param index of the plan in its try, from 0 */
function turnAt(index: number, first: number, level: Level) {
  const openers = only === "" ? OPENERS[level] : [];
  const opener = openers[index];
  if (opener !== undefined) return { name: opener, seed: first, isShort: true };
  const turns = only !== "" ? [only] : { 1: ["swarm/pool"], 2: TURNS, 3: LOCKSTEP_TURNS }[level];
  // The openers have run the first seed.
  const offset = index - Math.max(0, openers.length - 1);
  const name = turns[offset % turns.length] ?? "swarm/everything";
  return { name, seed: first + offset, isShort: false };
}

async function seek(first: number, most: number, level: Level): Promise<Sought> {
  for (let run = 1; run <= most; run += 1) {
    if (process.ppid !== HUNTER) process.exit(ORPHANED_STATUS);
    const turn = turnAt(run - 1, first, level);
    const failure = () => failureOf(planOf(turn, level));
    const why = await failure();
    if (why === null) continue;
    const isConfirmed = (await withoutMutant(failure)) === null;
    return { runs: run, ...turn, why: [...why], isConfirmed };
  }
  return { runs: null, name: "", seed: 0, why: [] };
}

const [most = "500", level = "2", only = "", ...firstSeeds] = process.argv.slice(2);
const found: Sought[] = [];
for (const first of firstSeeds) {
  found.push(await seek(Number(first), Number(most), Number(level) as Level));
}
process.stdout.write(JSON.stringify(found));
