/**
 * Decides which costly files a run leaves out at the small size. The nightly run has the full size,
 * and so it has them all.
 */
import { spawnSync } from "node:child_process";

const filesIn = (folder, names) => names.map((name) => `suites/${folder}/${name}.test.ts`);

/**
 * Each commit runs one file of each group. A group's files test related features or hold the same
 * lanes, so that every push reaches each area and no commit is much slower than another.
 */
export const TURNS = [
  [
    ...filesIn("e2e/compose", ["bed", "levels", "limits", "members", "promises", "service"]),
    ...filesIn("e2e", ["compose/causes", "compose/stack", "native/image", "systems/gallery"]),
    ...filesIn("e2e/compose", ["cut-disk", "first-boot", "game-day", "recording"]),
  ],
  filesIn("e2e/stacks", [
    "cells",
    "faults",
    "job-container",
    "reboot",
    "requests",
    "shop",
    "table",
  ]),
  filesIn("e2e/native", ["disk-loss", "guests", "isolation", "levels", "route", "shutdown"]),
  [
    ...filesIn("e2e/systems", ["known-results", "mock", "planted", "released"]),
    ...filesIn("e2e/workload", ["servers"]),
  ],
  filesIn("e2e/systems", ["custom-fault", "disks", "every-node", "one-client", "search"]),
  filesIn("e2e/cli", ["dr", "prometheus", "replay", "vms"]),
  filesIn("e2e/ssh", ["runs", "safety"]),
  filesIn("e2e/queue", ["exactly-once", "runs"]),
  filesIn("e2e/failover", ["application-downtime", "outside-client"]),
  filesIn("e2e/local", [
    "cluster-number",
    "last-copy",
    "macos",
    "own-calls",
    "own-suite",
    "side-by-side",
  ]),

  filesIn("chaos/slow", ["batch-commands", "campaigns", "cli", "sim-command", "vary"]),
  filesIn("chaos/slow", ["combinations", "compare/compare", "suite-verdicts", "workloads"]),
  filesIn("chaos/slow", ["native-plans", "random/spare-links", "random/swarm"]),
  filesIn("chaos/slow", ["dr/scenarios", "grey-links", "partial-outages", "sqlite"]),
  filesIn("chaos/slow", ["damage-disk", "dr/failing-guest", "guest-shutdown", "vms/several"]),
  filesIn("chaos/uses/distance/slow", [
    "capacity",
    "hardware",
    "link-history",
    "one-load",
    "requests",
  ]),
  filesIn("chaos/uses/distance/slow", ["database", "idle-cut", "recovery", "table", "tried-limit"]),
  filesIn("harness/slow/systems", ["compose-file", "compose-flags", "service-application"]),
  [
    ...filesIn("harness/slow", ["divergence-curve", "sim-sites"]),
    ...filesIn("node/slow", ["kv-memory", "operator-commands"]),
  ],
];

/** Each of these files runs only after a change to itself or to one of its inputs. */
export const INPUTS = {
  "suites/node/slow/build-gate.test.ts": [
    "node/guests",
    ".config/build-guests.mjs",
    ".config/link-sqlite.mjs",
    "package-lock.json",
  ],
  "suites/project/slow/static-checks.test.ts": [
    "suites/project/trees.ts",
    ".config",
    ".biome.json",
    ".dependency-cruiser.cjs",
    ".knip.json",
    ".oxlintrc.json",
    "tsconfig.json",
    "package-lock.json",
  ],
};

/** A fresh clone does not show where its push began, so a change counts for this many commits. */
const RECENT_COMMITS = 20;

/** Also true where Git cannot tell: outside a checkout, and in a clone with fewer commits. */
export function hasChanged(paths, cwd) {
  const args = ["diff", "--quiet", `HEAD~${RECENT_COMMITS}`, "--", ...paths];
  return spawnSync("git", args, { cwd, stdio: "ignore" }).status !== 0;
}

/** @param sample the number that the runner derives from the commit */
export function filesOutOfTurn(size, sample, isChanged = hasChanged) {
  if (size !== "small") return [];
  const waiting = TURNS.flatMap((group) => group.toSpliced(sample % group.length, 1));
  const unchanged = Object.keys(INPUTS).filter((file) => !isChanged([file, ...INPUTS[file]]));
  return [...waiting, ...unchanged];
}
