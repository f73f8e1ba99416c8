/**
 * Simulates scenario files on one worker thread of any build, as a campaign does, and prints the
 * simulated seconds. Usage: node sim-files.js <that build's jobs.js> <file>...
 */
import { pathToFileURL } from "node:url";

type JobsModule = typeof import("../../../chaos/experiments/batch/jobs.ts");

const [module = "", ...files] = process.argv.slice(2);
const { openJobs } = (await import(pathToFileURL(module).href)) as JobsModule;
const jobs = openJobs(1, { cwd: process.cwd(), env: {}, signal: new AbortController().signal });
let simulatedUs = 0;
for (const [index, name] of files.entries()) {
  const asked = { name, bootMs: 0, out: "records", commit: "", isLean: true };
  const outcome = await jobs.runners[0]?.(asked, index + 1);
  if (outcome === undefined || outcome.verdict.verdict === "broken")
    throw new Error(`${name}: ${outcome?.verdict.broken?.message}`);
  simulatedUs += outcome.covered.us;
}
await jobs.close();
process.stdout.write(String(simulatedUs / 1e6));
