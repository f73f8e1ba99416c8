/** Assigns every test file to one tier, and each tier to the command that runs it. */
import { existsSync, readdirSync } from "node:fs";

/** Paths below suites/ that start clusters, servers or a browser, or simulate many runs. */
const SLOW = [
  /^e2e\/(?!failover\/quick\.|cli\/local\.)/,
  /^chaos\/(compare|dr|limits|shrink|random|vms)\//,
  /^chaos\/cli\/(baseline-guards|cli|sim|sqlite|workloads)\./,
  /^chaos\/(batch\/(commands|campaigns)|grey-links|partial-outages|resync-rate|scenarios|faults\/hardware-faults|verdict\/gates)\./,
  /^harness\/(adapter|systems)\//,
  /^(harness\/sim\/(sim|sites)|chaos\/faults\/damage-disk|node\/machine\/kv-memory)\./,
  /^harness\/workload\/requests\/verdicts\./,
  /^node\/core\/pair\/operator\/commands\./,
  /^reports\/(browser|limits\/page)\./,
  /^tools\/(docs\/(readme|tutorial)|mutants\/(few|scripted))\./,
  /^(project\/static-checks|node\/machine\/build-gate)\./,
];

const COMMANDS = {
  quick: "npm test",
  slow: "npm test -- --slow",
  package: "npm test -- --package",
  long: "npm test -- --long",
  applications: ".ci/run --applications",
};

/** @param file its path below suites/ */
export function tierOf(file) {
  if (file.startsWith("long/applications/")) return "applications";
  if (file.startsWith("long/")) return "long";
  if (file.startsWith("project/package.")) return "package";
  return SLOW.some((pattern) => pattern.test(file)) ? "slow" : "quick";
}

/** Every tier with its command and files. `--slow` includes the quick tier, as does no flag. */
export function tiersFor(flags) {
  const all = existsSync("suites") ? readdirSync("suites", { recursive: true }) : [];
  const files = all.filter((it) => it.endsWith(".test.ts"));
  const quick = flags.slow || Object.keys(flags).length === 0;
  return Object.entries(COMMANDS).map(([name, command]) => ({
    name,
    command,
    isChosen: { ...flags, quick }[name] === true,
    files: files
      .filter((file) => tierOf(file) === name)
      .sort()
      .map((file) => `suites/${file}`),
  }));
}
