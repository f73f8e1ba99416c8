/** The guest book with only its database on the pair, and as a whole stack, at both levels and beside release 0.9.0. */
import { join } from "node:path";
import { median } from "simple-statistics";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { renderReason } from "../../../reports/text/line.ts";
import { runFaultline } from "../campaign/run-faultline.ts";
import type { Bench } from "./bench.ts";
import { watchHostMemory } from "./memory.ts";
import { releasedRoot } from "./released-build.ts";
import { atMost, fact, type Row } from "./row.ts";

const EXAMPLE = "./docs/examples/guestbook";
const WHOLE = `--workload ${EXAMPLE}/by-id.http --guest ${EXAMPLE}/compose.yml`;
const LIMITS = `limits --distance 150mi --objective requestp95<300ms ${WHOLE}#db`;
const VM_MB = 1_024;
const PLAIN = { width: 100, colour: false, isTty: false };

type Run = VerdictDocument & { readonly seconds: number };

const downtime = ({ recovery }: Run): number => recovery[0]?.measuredMs ?? Number.NaN;
/** At Level 2 there is no emulator. */
const pairsOwn = (run: Run): number => run.recovery[0]?.pairMs ?? downtime(run);
const latency = ({ recovery }: Run): number =>
  recovery[0]?.writeLatencyMs?.before.p50 ?? Number.NaN;
const duration = ({ seconds }: Run): number => seconds;
const ratio = (runs: readonly Run[], base: readonly Run[], read: typeof downtime): number =>
  median(runs.map(read)) / median(base.map(read));

async function timed<Result>(
  bench: Bench,
  line: string,
  bin?: string,
): Promise<Result & { readonly seconds: number }> {
  bench.say(`application: ${line}${bin === undefined ? "" : ", released"}`);
  const began = performance.now();
  const { stdout } = await runFaultline(line.split(" "), 10, bin);
  return { ...(JSON.parse(stdout) as Result), seconds: (performance.now() - began) / 1_000 };
}

export async function application(bench: Bench): Promise<readonly Row[]> {
  const releasedBin = join(await releasedRoot(bench.say, "bbc9cac5"), "harness/cli/bin.js");
  const released: Run[] = [];
  const database: Run[] = [];
  const whole: Run[] = [];
  const stopWatch = await watchHostMemory();
  for (let seed = 1; seed <= bench.count(3, 5); seed += 1) {
    const line = `run level2/kill-active --seed ${seed} ${WHOLE}`;
    released.push(await timed(bench, `${line}#db`, releasedBin));
    database.push(await timed(bench, `${line}#db`));
    whole.push(await timed(bench, line));
  }
  const failed = [...database, ...whole].filter(({ verdict }) => verdict !== "pass");
  return [
    ...figuresOf("Level 2, only `#db`", database),
    ...figuresOf("Level 2, whole stack", whole),
    atMost("Downtime of the whole stack over that of `#db`", ratio(whole, database, downtime), 1.6),
    atMost("Against the release: downtime of `#db`", ratio(database, released, downtime), 1.15),
    atMost("Against the release: write p50 of `#db`", ratio(database, released, latency), 1.15),
    // The first runs may build the images.
    atMost(
      "Against the release: time of a later run",
      ratio(database.slice(1), released.slice(1), duration),
      0.7,
    ),
    atMost("Peak memory of a host's process, MB", stopWatch(), 250),
    atMost("Runs that did not pass", failed.length, 0),
    ...(await level3Rows(bench, database, whole)),
    ...(await limitsRows(bench, releasedBin)),
  ];
}

/** The waits for the members and the write-back must add little to a run that passes. */
export async function stackRun(bench: Bench): Promise<readonly Row[]> {
  const releasedBin = join(await releasedRoot(bench.say, "114a130d"), "harness/cli/bin.js");
  const released: Run[] = [];
  const current: Run[] = [];
  for (let seed = 0; seed <= bench.count(3, 7); seed += 1) {
    const line = `run level2/kill-active --seed ${seed + 1} ${WHOLE}`;
    released.push(await timed(bench, line, releasedBin));
    current.push(await timed(bench, line));
  }
  const failed = [...released, ...current].filter(({ verdict }) => verdict !== "pass");
  // The first runs may build the images.
  const slowdown = ratio(current.slice(1), released.slice(1), duration);
  return [
    fact("Time of a later run, s", median(current.slice(1).map(duration)).toFixed(1)),
    atMost("Against release 0.10.0: time of a passing run", slowdown, 1.1),
    atMost("Runs that did not pass", failed.length, 0),
  ];
}

/** The engine must have the images that suites/long/applications/tables.test.ts builds. */
export async function miniflux(bench: Bench): Promise<readonly Row[]> {
  const folder = "./suites/long/applications/miniflux";
  const inputs = `--workload ${folder}/requests.http --guest ${folder}/compose.yml`;
  const mirrored: Run[] = [];
  const checkpointed: Run[] = [];
  const database: Run[] = [];
  for (let seed = 1; seed <= bench.count(1, 5); seed += 1) {
    mirrored.push(await timed(bench, `run level2/kill-active --seed ${seed} ${inputs}`));
    checkpointed.push(await timed(bench, `run level3/kill-active --seed ${seed} ${inputs}`));
    database.push(await timed(bench, `run level3/kill-active --seed ${seed} ${inputs}#db`));
  }
  const failed = [...mirrored, ...checkpointed, ...database].filter(
    ({ verdict }) => verdict !== "pass",
  );
  const seconds = [mirrored, checkpointed, database].map((runs) =>
    median(runs.map(duration)).toFixed(0),
  );
  return [
    ...figuresOf("Level 2, whole stack", mirrored),
    ...figuresOf("Level 3, whole stack", checkpointed),
    ...figuresOf("Level 3, only `#db`", database),
    fact("Time of a run at Level 2, at Level 3, and as `#db`, s", seconds.join(", ")),
    atMost("Runs that did not pass", failed.length, 0),
    atMost("Time of a run at Level 3 over Level 2", ratio(checkpointed, mirrored, duration), 2.5),
    atMost("The pair's own downtime over Level 2's", ratio(checkpointed, mirrored, pairsOwn), 0.5),
  ];
}

async function level3Rows(
  bench: Bench,
  database: readonly Run[],
  whole: readonly Run[],
): Promise<readonly Row[]> {
  const stopHostWatch = await watchHostMemory();
  const stopQemuWatch = await watchHostMemory("/opt/faultline-vm/emulator");
  const rows: Row[] = [];
  for (const [name, suffix, mirrored] of [
    ["only `#db`", "#db", database],
    ["whole stack", "", whole],
  ] as const) {
    const runs: Run[] = [];
    for (let seed = 1; seed <= bench.count(3, 10); seed += 1) {
      const run = await timed<VerdictDocument>(
        bench,
        `run level3/kill-active --seed ${seed} ${WHOLE}${suffix}`,
      );
      bench.say(
        `application: ${run.verdict}, down for ${downtime(run)} ms, in ${run.seconds.toFixed(0)} s`,
      );
      if (run.verdict !== "pass") bench.say(renderReason(run, PLAIN));
      runs.push(run);
    }
    const label = `Level 3, ${name}`;
    rows.push(
      ...figuresOf(label, runs),
      atMost(
        `${label}: runs that did not pass`,
        runs.filter(({ verdict }) => verdict !== "pass").length,
        0,
      ),
      atMost(`${label}: downtime over that of Level 2`, ratio(runs, mirrored, downtime), 0.5),
      atMost(`${label}: time of a run over that of Level 2`, ratio(runs, mirrored, duration), 2.5),
    );
  }
  const peakMB = stopHostWatch() + stopQemuWatch();
  return [
    ...rows,
    atMost("Level 3: peak memory of a host and its QEMU, MB", peakMB, 2 * VM_MB + 250),
  ];
}

function figuresOf(name: string, runs: readonly Run[]): readonly Row[] {
  const failedRequests = ({ operations }: Run): number => operations.fail + operations.info;
  const figures = [
    ["the pair's own downtime, ms", pairsOwn, 0],
    ["downtime, ms", downtime, 0],
    ["failed requests", failedRequests, 0],
    ["write p50, ms", latency, 1],
  ] as const;
  return figures.map(([figure, read, digits]) => {
    const values = runs.map(read);
    const range = `${Math.min(...values).toFixed(digits)} to ${Math.max(...values).toFixed(digits)}`;
    return fact(
      `${name}: ${figure}`,
      `${median(values).toFixed(digits)} (${range}, n = ${runs.length})`,
    );
  });
}

async function limitsRows(bench: Bench, releasedBin: string): Promise<readonly Row[]> {
  const released = await timed<object>(bench, LIMITS, releasedBin);
  const { answer, seconds } = await timed<{ answer: string }>(bench, LIMITS);
  return [
    fact("`limits` for one distance: answer; s", `${answer}; ${seconds.toFixed(1)}`),
    atMost("Against the release: time of `limits`", seconds / released.seconds, 1.3),
  ];
}
