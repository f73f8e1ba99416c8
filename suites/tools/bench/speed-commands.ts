/** The measurements of the `speed` groups that time a whole command of one build. */
import { mkdtempSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ExecaError, execa } from "execa";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import type { Build, Samples } from "./speed-probes.ts";

/** Without `--full`, only every nth scenario is measured. */
const EVERY = 7;
const PLANS = { quick: 50, full: 100 } as const;
const COMMAND_TIMEOUT_MS = 1_800_000;
const TICKS_A_SECOND = 100;
/** Prints the process's peak RSS in KiB as the last line of its standard error. */
const REPORT_PEAK = 'process.on("exit",()=>console.error(process.resourceUsage().maxRSS))';

/** Exit statuses of the verdicts `fail` and `unknown`. */
const NOT_PASSED = [1, 2];

/** CPU time of all children that have ended, and of their children. */
function childrenCpuSeconds(): number {
  const fields = readFileSync("/proc/self/stat", "utf8").split(") ").at(-1)?.split(" ") ?? [];
  return (Number(fields[13]) + Number(fields[14])) / TICKS_A_SECOND;
}

async function timed(file: string, args: readonly string[], cwd: string) {
  const before = childrenCpuSeconds();
  const ended = await execa(file, args, { cwd, timeout: COMMAND_TIMEOUT_MS, stdin: "ignore" });
  const peak = Number(ended.stderr.split("\n").at(-1)) / 1_024;
  const cpu = childrenCpuSeconds() - before;
  return { stdout: ended.stdout, seconds: ended.durationMs / 1_000, cpu, peak };
}

const timedNode = (args: readonly string[], cwd: string) =>
  timed(process.execPath, [`--import=data:text/javascript,${REPORT_PEAK}`, ...args], cwd);

const timedRun = ({ root, out }: Build, args: readonly string[]) =>
  timedNode([join(root, "harness/cli/bin.js"), "run", ...args, "--seed", "1", "--json"], out);

/** The scenarios of the released build that run on real processes. */
export async function realBatch(build: Build): Promise<Samples> {
  const folder = join(build.released, "chaos/scenarios");
  const all = ["level2", "level3"]
    .flatMap((family) => readdirSync(join(folder, family)).map((file) => `${family}/${file}`))
    .filter((file) => /^beds:.*local/m.test(readFileSync(join(folder, file), "utf8")))
    .map((file) => file.replace(/\.yaml$/, ""));
  const names = all.sort().filter((_, index) => build.isFull || index % EVERY === 0);
  const out = mkdtempSync(join(build.out, "batch-"));
  const began = performance.now();
  // A busy moment can exceed a scenario's downtime limit. The run still takes its usual time.
  await timedRun(build, [...names, "--jobs", "1", "--out", out]).catch((error: unknown) => {
    if (!(error instanceof ExecaError && NOT_PASSED.includes(error.exitCode ?? 0))) throw error;
  });
  const seconds = (performance.now() - began) / 1_000;
  const passed = readdirSync(join(out, "runs"), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => readFileSync(join(out, "runs", name, "verdict.json"), "utf8"))
    .filter((text) => (JSON.parse(text) as VerdictDocument).verdict === "pass");
  return { seconds: [seconds / names.length], passed: [(100 * passed.length) / names.length] };
}

export async function oneFailover(build: Build): Promise<Samples> {
  const { stdout, seconds, cpu, peak } = await timedRun(build, ["level2/kill-active"]);
  const { calmWriteMs, recovery } = JSON.parse(stdout) as VerdictDocument;
  const write = [calmWriteMs?.p50 ?? Number.NaN];
  const resolution = [recovery[0]?.resolutionMs ?? Number.NaN];
  return { seconds: [seconds], cpu: [cpu], peak: [peak], write, resolution };
}

export async function simulation({ root, out, isFull }: Build): Promise<Samples> {
  const seeds = `1..${isFull ? PLANS.full : PLANS.quick}`;
  const args = ["sim", "--seeds", seeds, "--jobs", "1", "--json"];
  const { cpu, peak } = await timedNode([join(root, "harness/cli/bin.js"), ...args], out);
  return { cpu: [cpu], peak: [peak] };
}

/** In a copy, since the tests write to their checkout. */
export async function quickTests({ root, out }: Build): Promise<Samples> {
  const copy = mkdtempSync(join(out, "checkout-"));
  await execa("cp", ["-a", `${root}/.`, copy]);
  await execa("sync");
  const { stdout, seconds, cpu } = await timed("npm", ["test"], copy);
  const assertions = [Number(/^(\d+) passed, 0 failed$/m.exec(stdout)?.[1])];
  return { seconds: [seconds], cpu: [cpu], assertions };
}
