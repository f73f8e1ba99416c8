/** A test file's path decides its tier, and whether it gets a process of its own. */
import { existsSync, readdirSync } from "node:fs";

const TIERS = ["quick", "slow", "package", "long", "applications"];

/** @param file its path below suites/ */
export function tierOf(file) {
  if (file.startsWith("long/applications/")) return "applications";
  if (file.startsWith("long/")) return "long";
  if (file.startsWith("project/package/")) return "package";
  return file.startsWith("failover/") || file.includes("/quick/") ? "quick" : "slow";
}

export function isShort(file) {
  return !/^(e2e|long|project\/package)\/|\/slow\//.test(file);
}

/** The first simulated sweep of a process takes several times as long as the later ones. */
export function canShareProcess(file) {
  return (
    isShort(file) || /^(chaos\/uses\/distance\/slow|reports\/slow\/limits)\/(?!page\.)/.test(file)
  );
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
