/**
 * Runs `faultline run` on the sample notes application in suites/e2e/stacks/files/cells, with one
 * of its deliberate bugs switched on. A test names the cells to run. A cell is one fault on one
 * Compose service, written `<fault>/<service>`.
 */
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { packageRoot } from "../../harness/support/package-paths.ts";
import type { Ended } from "../chaos/cli/here.ts";
import { skipWithoutDocker } from "./docker.ts";
import { needsMount } from "./native.ts";
import { inProject } from "./stacks.ts";

const FLAGS =
  "--system compose.yml,bug.yml --workload ./requests.http --rate 10 --workload-option drainMs=2s --option stableMs=1s";

export const skipWithoutVolumeDisks: string | boolean =
  skipWithoutDocker || needsMount().skip || (process.getuid?.() !== 0 && "needs root");

/** @param words the cells and further flags, separated by spaces */
export function runNotes(dir: string, bug: string, words: string): Promise<Ended> {
  cpSync(join(packageRoot(), "suites/e2e/stacks/files/cells"), dir, { recursive: true });
  const service = { environment: { BUG: bug } };
  const services = { app: service, store: service };
  writeFileSync(join(dir, "bug.yml"), JSON.stringify({ services }));
  return inProject(dir, `run ${words} ${FLAGS}`);
}
