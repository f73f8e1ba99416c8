/** Assigns every test file to one tier, and each tier to the command that runs it. */
import { existsSync, readdirSync } from "node:fs";

/** Folders below suites/ whose tests start clusters, servers or a browser, or simulate many runs. */
const SLOW = [
  ...["e2e", "harness/adapter", "harness/systems", "reports/limits", "tools/docs", "tools/mutants"],
  ...["compare", "dr", "limits", "random", "shrink", "vms"].map((name) => `chaos/${name}`),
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
  if (file.startsWith("project/package/")) return "package";
  if (file.includes("/quick/")) return "quick";
  if (file.includes("/slow/")) return "slow";
  return SLOW.some((folder) => file.startsWith(`${folder}/`)) ? "slow" : "quick";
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
