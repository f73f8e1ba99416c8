/** Mutants of the rules that excuse a failure. Each removes an excuse, or applies it too widely. */
import type { Mutation } from "./mutation.ts";

const EXCUSES = "chaos/run/verdict/excuses.ts";
const LOST_NODE = "chaos/run/verdict/lost-node.ts";
const PROMISES = "chaos/run/verdict/promises.ts";
const CONCERNS = "harness/check/concerns.ts";

function mutant(name: string, file: string, find: string, replace: string): Mutation {
  const why = "A correct pair has no failure to excuse";
  const beyondPlans = { why, suite: "suites/chaos/verdict/pinned.test.ts" };
  return { name, rule: "excuses", edits: [{ file, find, replace }], beyondPlans };
}

export const VERDICT_MUTATIONS: readonly Mutation[] = [
  mutant("a starved machine excuses nothing", EXCUSES, "[starvationIn, ", "["),
  mutant("every machine counts as starved", EXCUSES, "const [starved]", "const [starved = {}]"),
  mutant("an outage of the real link excuses nothing", EXCUSES, "linkOutageIn, ", ""),
  mutant(
    "every run counts as hit by an outage of the real link",
    EXCUSES,
    'verdict === "pass"',
    "false",
  ),
  mutant("a fault that did not act excuses nothing", EXCUSES, ", idleFaultIn", ""),
  mutant("every fault counts as not having acted", EXCUSES, " && proof?.hasBitten === false", ""),
  mutant(
    "a fault that did not act excuses the downtime of another",
    EXCUSES,
    "idle.length === injected.length",
    "true",
  ),
  mutant("a fault that did not act excuses a random plan", EXCUSES, " || plan.swarm", ""),
  mutant(
    "a disturbance excuses lost data",
    EXCUSES,
    "explained === concern",
    'concern !== "exits"',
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
  mutant(
    "a run that stopped at an exit is blamed for no recovery",
    LOST_NODE,
    "exited === undefined",
    "true",
  ),
  mutant("every run counts as stopped at an exit", LOST_NODE, " || exited === undefined", ""),
  mutant(
    "a system must recover from faults beyond its promises",
    PROMISES,
    'step.budget === "outside"',
    "false",
  ),
  mutant(
    "every fault counts as beyond the promises",
    PROMISES,
    '"budget" in step && step.budget === "outside"',
    "true",
  ),
  mutant("a late job excuses nothing", EXCUSES, ", lateJobIn", ""),
  mutant("every run counts as having a late job", EXCUSES, "jobs.length === 0", "false"),
  mutant("stranded clients excuse nothing", EXCUSES, ", strandedIn", ""),
  mutant("all clients count as stranded", EXCUSES, "lostSites.includes(site)", "true"),
  mutant("a rate limit excuses nothing", EXCUSES, ", rateLimitIn", ""),
  mutant("every error counts as a rate limit", EXCUSES, "2 * limited <= failures.length", "false"),
];
