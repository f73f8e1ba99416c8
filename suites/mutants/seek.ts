/**
 * Runs one drawn plan after the other until one fails, once from each seed, and prints what was found as JSON: the profiles in turn; a split brain by policy, of which random plans
 * do not ask whether it was told; and late frames, for which they seldom have the moment. Runs inside a copy of the program that holds a mistake.
 * Usage: node seek.js <plans at most> <level> <profile or ""> <first seed>...
 */
import type { Level } from "../../chaos/plan/system.ts";
import { failureOf, planOf } from "./one-plan.ts";
import type { Sought } from "./plant.ts";
import { withoutMutant } from "./swap.ts";

/** Each takes a fraction of a random plan's time, and together they catch the common mistakes. */
const OPENERS = [
  "level2/return-and-kill-other",
  "power/both-staggered-stale-first",
  "level2/isolate-active",
];
const TURNS = [
  ...["swarm/everything", "swarm/disk", "swarm/network", "swarm/everything", "swarm/site"],
  ...["swarm/power", "split/without-quorum", "split/resolved", "level2/late-frames"],
  ...["split/quorum-falls-silent", "swarm/grey"],
];
/** A join, a pass and a takeover from memory take milliseconds: the scenarios aim at them, and ask for every session, which random plans do not. */
const LOCKSTEP_TURNS = [
  ...["level3/kill-active", "swarm/power", "level3/hang-standby", "swarm/everything"],
  ...["level3/migrate", "swarm/site", "level3/blackhole-active", "swarm/network"],
  ...["level3/bitflip-standby", "swarm/everything", "level3/dial-up-down", "swarm/everything"],
  ...["level3/dial-down-and-kill", "level3/stop-keep-standby"],
];

/** Whoever began the hunt: when it is killed nobody reads what is found. */
const HUNTER = process.ppid;
const ORPHANED_STATUS = 1;

/** @param index of the plan in its try, from 0. The seed is relative to the try's first. */
function turnAt(index: number, level: Level): { readonly name: string; readonly offset: number } {
  const openers = only === "" && level === 2 ? OPENERS : [];
  const opener = openers[index];
  if (opener !== undefined) return { name: opener, offset: 0 };
  const turns = only !== "" ? [only] : { 1: ["swarm/pool"], 2: TURNS, 3: LOCKSTEP_TURNS }[level];
  const offset = index - openers.length;
  return { name: turns[offset % turns.length] ?? "swarm/everything", offset };
}

async function seek(first: number, most: number, level: Level): Promise<Sought> {
  for (let run = 1; run <= most; run += 1) {
    if (process.ppid !== HUNTER) process.exit(ORPHANED_STATUS);
    const { name, offset } = turnAt(run - 1, level);
    const seed = first + offset;
    const failure = () => failureOf(planOf(name, seed, level));
    const why = await failure();
    if (why === null) continue;
    const isConfirmed = (await withoutMutant(failure)) === null;
    return { runs: run, name, seed, why: [...why], isConfirmed };
  }
  return { runs: null, name: "", seed: 0, why: [] };
}

const [most = "500", level = "2", only = "", ...firstSeeds] = process.argv.slice(2);
const found: Sought[] = [];
for (const first of firstSeeds) {
  found.push(await seek(Number(first), Number(most), Number(level) as Level));
}
process.stdout.write(JSON.stringify(found));
