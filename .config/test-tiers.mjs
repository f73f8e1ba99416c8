/** Assigns every test file to one tier. */
import { existsSync, readdirSync } from "node:fs";

/** Folders below suites/ whose tests start clusters, servers or a browser, or simulate many runs. */
const SLOW = [
  ...["e2e", "harness/adapter", "harness/systems", "reports/limits", "tools/docs", "tools/mutants"],
  ...["compare", "dr", "limits", "random", "shrink", "vms"].map((name) => `chaos/${name}`),
];

/** Also slow: folders of many short files, which share a process as the quick ones do. */
const SLOW_IN_SUM = [
  ...["batch", "cli", "faults", "guests", "plan", "run", "suite", "timeline"].map(
    (name) => `chaos/${name}`,
  ),
  ...["compat", "reports", "harness/local", "harness/sim", "harness/ssh", "harness/workload"],
  ...["node/core", "node/io", "node/machine", "node/route"],
];

/** The protocol's fast rule tests, which are quick although the rest of node/core is slow. */
const QUICK_RULES = Object.entries({
  disk: ["bitmap", "unreadable-metadata"],
  dr: ["wan"],
  pair: ["elected-alone", "reconnect", "reconnect-verdicts", "stale-quorum", "unanswered-claim"],
  "pair/guest-disk": ["rules"],
  "pair/health": ["disk-return"],
  "pair/host": ["exactly-once"],
  "pair/lockstep": ["halted-standby", "idle-client", "lost-handover", "unflushed-output"],
  "pair/operator": ["forced-peer"],
  "pair/resync": ["checksum-pace", "epoch-order", "torn-blocks"],
  pool: ["claims", "fencing", "programs"],
  quorum: ["confirmation", "service"],
  switch: ["stream-continuity", "switch", "trunk"],
}).flatMap(([folder, names]) => names.map((name) => `node/core/${folder}/${name}.test.ts`));

const isIn = (folders, file) => folders.some((folder) => file.startsWith(`${folder}/`));

const TIERS = ["quick", "slow", "package", "long", "applications"];

/** @param file its path below suites/ */
export function tierOf(file) {
  if (file.startsWith("long/applications/")) return "applications";
  if (file.startsWith("long/")) return "long";
  if (file.startsWith("project/package/")) return "package";
  if (file.includes("/quick/") || QUICK_RULES.includes(file)) return "quick";
  if (file.includes("/slow/")) return "slow";
  return isIn([...SLOW, ...SLOW_IN_SUM], file) ? "slow" : "quick";
}

export function canShareProcess(file) {
  if (tierOf(file) === "quick") return true;
  return isIn(SLOW_IN_SUM, file) && !isIn(SLOW, file) && !file.includes("/slow/");
}

/** Every tier with its files. `--slow` includes the quick tier, as does no flag. */
export function tiersFor(flags) {
  const all = existsSync("suites") ? readdirSync("suites", { recursive: true }) : [];
  const files = all.filter((it) => it.endsWith(".test.ts"));
  const quick = flags.slow || Object.keys(flags).length === 0;
  return TIERS.map((name) => ({
    name,
    isChosen: { ...flags, quick }[name] === true,
    files: files
      .filter((file) => tierOf(file) === name)
      .sort()
      .map((file) => `suites/${file}`),
  }));
}
