import { readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { parseDocument } from "yaml";

/**
 * Copies a built-in scenario without its downtime limit, and returns the copy's path. That limit
 * needs an idle machine: one stall during the fault fails it, and other test files run beside this
 * one. The simulator enforces it. Two files bound real downtime instead, alone and over many faults:
 * e2e/failover/recovery-time.test.ts in CI, and long/scenarios/same-plans.test.ts nightly.
 *
 * @param fields replace those of the scenario, by paths such as `topology.quorum`
 */
export function untimedCopy(scenario: string, folder: string, fields: object = {}): string {
  const document = parseDocument(readFileSync(`chaos/scenarios/${scenario}.yaml`, "utf8"));
  if (document.has("expect")) document.deleteIn(["expect", "interruptionMaxMs"]);
  for (const [name, value] of Object.entries(fields)) document.setIn(name.split("."), value);
  const path = join(folder, `${basename(scenario)}.yaml`);
  writeFileSync(path, String(document));
  return path;
}
