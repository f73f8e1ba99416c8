import { readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { parseDocument } from "yaml";

/**
 * Copies a built-in scenario without its downtime limit, and returns the copy's path. In real time
 * that limit would test the machine's load; the simulator and the benchmarks enforce it instead.
 */
export function untimedCopy(scenario: string, folder: string): string {
  const document = parseDocument(readFileSync(`chaos/scenarios/${scenario}.yaml`, "utf8"));
  if (document.has("expect")) document.deleteIn(["expect", "interruptionMaxMs"]);
  const path = join(folder, `${basename(scenario)}.yaml`);
  writeFileSync(path, String(document));
  return path;
}
