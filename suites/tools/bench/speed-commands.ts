/** The measurements of the `speed` groups that time a whole command of one build. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { ExecaError, execa } from "execa";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { builtFile } from "../../../harness/support/package-paths.ts";
import { MUTATIONS } from "../mutants/mutations.ts";
import type { Build, Samples } from "./speed-probes.ts";

/** Without `--full`, only every nth scenario and mutant is measured. */
const EVERY = { scenario: 7, mutant: 8 } as const;
const PLANS = { quick: 50, full: 100 } as const;
/** Without `--full`, a search ends after this many plans. The median needs only the faster half. */
const PLANS_A_MUTANT = 10;
const COMMAND_TIMEOUT_MS = 1_800_000;
const TICKS_A_SECOND = 100;
/** Prints the process's peak RSS in KiB as the last line of its standard error. */
const REPORT_PEAK = 'process.on("exit",()=>console.error(process.resourceUsage().maxRSS))';

/** Few machines set this, and it slows every start of the released build's hosts. */
const env = { NODE_EXTRA_CA_CERTS: undefined };
/** Exit statuses of the verdicts `fail` and `unknown`. */
const NOT_PASSED = [1, 2];

/** CPU time of all children that have ended, and of their children. */
function childrenCpuSeconds(): number {
  const fields = readFileSync("/proc/self/stat", "utf8").split(") ").at(-1)?.split(" ") ?? [];
  return (Number(fields[13]) + Number(fields[14])) / TICKS_A_SECOND;
}

async function timed(file: string, args: readonly string[], cwd: string) {
  const before = childrenCpuSeconds();
  const ended = await execa(file, args, { cwd, env, timeout: COMMAND_TIMEOUT_MS, stdin: "ignore" });
  const peak = Number(ended.stderr.split("\n").at(-1)) / 1_024;
  const cpu = childrenCpuSeconds() - before;
  return { stdout: ended.stdout, seconds: ended.durationMs / 1_000, cpu, peak };
}

const timedNode = (args: readonly string[], cwd: string) =>
  timed(process.execPath, [`--import=data:text/javascript,${REPORT_PEAK}`, ...args], cwd);

const timedRun = ({ root, out }: Build, args: readonly string[]) =>
  timedNode([join(root, "harness/cli/bin.js"), "run", ...args, "--seed", "1", "--json"], out);

const sample = <Item>(items: readonly Item[], every: number, { isFull }: Build): Item[] =>
  items.filter((_, index) => isFull || index % every === 0);

/** The scenarios of the released build that run on real processes. */
export async function realBatch(build: Build): Promise<Samples> {
  const folder = join(build.released, "chaos/scenarios");
  const all = ["level2", "level3"]
    .flatMap((family) => readdirSync(join(folder, family)).map((file) => `${family}/${file}`))
    .filter((file) => /^beds:.*local/m.test(readFileSync(join(folder, file), "utf8")))
    .map((file) => file.replace(/\.yaml$/, ""));
  const names = sample(all.sort(), EVERY.scenario, build);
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

/** A seed gives other plans now, so both builds run the released build's, as scenario files. */
export async function simRate({ root, released, out, isFull }: Build): Promise<Samples> {
  const load = <Module>(path: string): Promise<Module> =>
    import(pathToFileURL(join(released, "dist/chaos", path)).href) as Promise<Module>;
  const { planSwarm } =
    await load<typeof import("../../../chaos/random/draw-plan.ts")>("swarm/draw-plan.js");
  const { scenarioText } =
    await load<typeof import("../../../chaos/experiments/shrink/scenario-text.ts")>(
      "shrink/scenario-text.js",
    );
  const files = Array.from({ length: isFull ? PLANS.full : PLANS.quick }, (_, index) => {
    const plan = planSwarm("everything", { seed: index + 1, bed: "sim", level: index % 2 ? 3 : 2 });
    const file = join(out, `plan-${index}.yaml`);
    writeFileSync(file, scenarioText(plan, `plan-${index}`, []).text);
    return file;
  });
  const jobs = firstOf(root, ["chaos/experiments/batch/jobs.js", "chaos/batch/jobs.js"]);
  const program = builtFile("suites/tools/bench/sim-files.js");
  const { stdout, cpu, peak } = await timedNode([program, jobs, ...files], out);
  return { rate: [Number(stdout) / cpu], peak: [peak] };
}

/** `npm run mutants` without its build, for mutants that both builds have. */
export async function catchMutants(build: Build): Promise<Samples> {
  const { root, released, isFull } = build;
  const table = readFileSync(join(released, "docs", "reference/mutation-testing.md"), "utf8");
  const common = MUTATIONS.filter((it) => !it.beyondPlans && table.includes(`| ${it.name} |`));
  const main = firstOf(root, ["suites/tools/mutants/main.js", "suites/planted/main.js"]);
  const cpu: number[] = [];
  for (const { name } of sample(common, EVERY.mutant, build)) {
    const limit = isFull ? [] : ["--plans", String(PLANS_A_MUTANT)];
    const search = timed(process.execPath, [main, "--only", name, "--jobs", "1", ...limit], root);
    const spent = await search.catch((error: unknown) => {
      if (isFull || !String(error).includes(`${name}: not found`)) throw error;
      return { cpu: Number.POSITIVE_INFINITY };
    });
    cpu.push(spent.cpu);
  }
  if (2 * cpu.filter(Number.isFinite).length <= cpu.length)
    throw new Error(`${root}: half of the mutants need more than ${PLANS_A_MUTANT} plans`);
  return { cpu };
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

/** Files have moved since the release. */
function firstOf(root: string, paths: readonly string[]): string {
  const found = paths.map((path) => join(root, "dist", path)).find((path) => existsSync(path));
  if (found === undefined) throw new Error(`${root} has none of ${paths.join(", ")}`);
  return found;
}
