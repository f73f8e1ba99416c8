/** Mutants of the rules that excuse a failure. Each removes an excuse, or applies it too widely. */
import type { Mutation } from "./mutation.ts";

const EXCUSES = "chaos/run/verdict/excuses.ts";
const DISTURBANCES = "harness/check/timeline/disturbances.ts";
const OWNERS = "harness/check/timeline/timeline.ts";
const EMULATOR = "harness/check/timeline/emulator-time.ts";
const MISSES = "chaos/run/verdict/misses.ts";
const EVIDENCE = "chaos/run/verdict/evidence.ts";
const CONCERNS = "harness/check/concerns.ts";

function mutant(name: string, file: string, find: string, replace: string): Mutation {
  const why = "A correct pair has no failure to excuse";
  const beyondPlans = { why, suite: "suites/chaos/quick/verdict/pinned.test.ts" };
  return { name, rule: "excuses", edits: [{ file, find, replace }], beyondPlans };
}

function withoutFinder(name: string, finder: string): Mutation {
  return mutant(name, OWNERS, `disturbances.${finder}`, "() => []");
}

export const VERDICT_MUTATIONS: readonly Mutation[] = [
  withoutFinder("a starved machine excuses nothing", "starvationIn"),
  mutant(
    "every machine counts as starved",
    DISTURBANCES,
    "const [starved]",
    "const [starved = {}]",
  ),
  withoutFinder("an outage of the real link excuses nothing", "linkOutagesIn"),
  mutant(
    "a disturbance excuses a far longer miss",
    MISSES,
    "coveredUs >= Math.min(excessUs, to - from)",
    "true",
  ),
  mutant("a disturbance excuses a miss at any time", EXCUSES, "accountsFor(spans, miss)", "true"),
  {
    ...withoutFinder("a stall before the fault excuses nothing", "stallsIn"),
    beyondPlans: {
      why: "Only real hosts stall",
      suite: "suites/chaos/quick/verdict/stalled.test.ts",
    },
  },
  withoutFinder("a fault that did not act excuses nothing", "idleFaultIn"),
  mutant(
    "every fault counts as not having acted",
    EVIDENCE,
    " && injected.proof?.hasBitten === false",
    "",
  ),
  mutant(
    "a fault that did not act excuses the downtime of another",
    DISTURBANCES,
    "record.injected.every(({ isIdle }) => isIdle)",
    "true",
  ),
  mutant("a fault that did not act excuses a random plan", DISTURBANCES, " || plan.swarm", ""),
  mutant(
    "a disturbance excuses lost data",
    EXCUSES,
    "!concerns.includes(concern)",
    '!concerns.includes(concern === "data" ? "time" : concern)',
  ),
  mutant(
    "a disturbance excuses an exit",
    CONCERNS,
    '["processes", "exits"]',
    '["processes", "time"]',
  ),
  mutant(
    "a disturbance excuses the gate on lost writes",
    CONCERNS,
    'maxLostWrites: "data"',
    'maxLostWrites: "time"',
  ),
  withoutFinder("a run that stopped at an exit is blamed for no recovery", "lostNodeIn"),
  mutant(
    "every run counts as stopped at an exit",
    DISTURBANCES,
    "const [missed]",
    'const [missed = { at: 0, exited: "a" }]',
  ),
  mutant(
    "a system must recover from faults beyond its promises",
    EVIDENCE,
    'step.budget === "outside"',
    "false",
  ),
  mutant(
    "every fault counts as beyond the promises",
    EVIDENCE,
    '"budget" in step && step.budget === "outside"',
    "true",
  ),
  withoutFinder("a late job excuses nothing", "lateJobsIn"),
  mutant("a late job spans the whole run", DISTURBANCES, "to: endOfJob(job, record)", "to: 1e15"),
  withoutFinder("stranded clients excuse nothing", "strandedIn"),
  mutant("all clients count as stranded", DISTURBANCES, "site)?.at ?? NEVER", "site)?.at ?? 0"),
  withoutFinder("a rate limit excuses nothing", "rateLimitIn"),
  mutant(
    "every error counts as a rate limit",
    DISTURBANCES,
    "isRateLimited({ kind: type, error })",
    "true",
  ),
  mutant("an idle emulator excuses a hang", EMULATOR, "share: busyShare", "share: 1"),
];
