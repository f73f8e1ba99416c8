/**
 * Runs one measurement of the link-accuracy benchmark (`cell.ts`, `turns.ts`) in its own namespaces.
 */
import { chmodSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { packageRoot } from "../../../../harness/support/package-paths.ts";
import type { Measurement } from "../../../../reports/limits/sweep.ts";
import type { Cell } from "./cell.ts";

const HERE = "suites/tools/bench/accuracy";

/** Builds the packet link in this folder. */
export async function cellRunnerIn<Job = Cell, Result = Measurement>(
  folder: string,
  name = "cell",
): Promise<(job: Job) => Promise<Result>> {
  const program = join(folder, "packet-link");
  await execa("cc", ["-O2", "-o", program, join(packageRoot(), HERE, "packet-link.c")]);
  // PostgreSQL runs as another user.
  chmodSync(folder, 0o755);
  mkdirSync(join(folder, "cell"));
  const script = join(packageRoot(), "dist", HERE, `${name}.js`);
  return async (cell) => {
    const command = [process.execPath, script, JSON.stringify(cell), program, join(folder, "cell")];
    const { stdout } = await execa("unshare", ["--net", "--mount", ...command]);
    return JSON.parse(stdout) as Result;
  };
}
