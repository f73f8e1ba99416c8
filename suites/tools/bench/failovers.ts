/** What `--failovers` costs: the time of a further failover, and the growth of a long series. */
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { mean, median, sum } from "simple-statistics";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { downtimeOf, type FailoverView, failoverViews } from "../../../reports/model/failovers.ts";
import type { Bench } from "./bench.ts";
import { releasedRoot } from "./released-build.ts";
import { atMost, fact, figure, type Row } from "./row.ts";

const EXAMPLE = "./docs/examples/guestbook";
const GUEST_BOOK = `--guest ${EXAMPLE}/compose.yml --workload ${EXAMPLE}/by-id.http`;
const SHORT = 20;
const LONG = 200;
const TIMEOUT_MS = 3_600_000;
const USAGE = "usage: ";
/** Makes the command report its own use of the machine, without that of its children. */
const REPORT_USAGE = `data:text/javascript,process.on("exit", () => console.error("${USAGE}" + JSON.stringify(process.resourceUsage())))`;

export interface Cost {
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly peakMB: number;
}

interface Measured {
  readonly verdict: VerdictDocument;
  readonly run: Cost;
  /** Of `faultline check` on its record. */
  readonly check: Cost;
  /** Of its history, events and verdict. */
  readonly recordBytes: number;
}

export async function command(
  words: readonly string[],
  root: string,
  env: Readonly<Record<string, string>> = {},
): Promise<Cost & { readonly stdout: string }> {
  const bin = join(root, "harness/cli/bin.js");
  const options = { reject: false, stdin: "ignore", timeout: TIMEOUT_MS, env } as const;
  const args = ["--import", REPORT_USAGE, bin, ...words, "--json"];
  const { stdout, stderr, durationMs } = await execa(process.execPath, args, options);
  if (stdout === "") throw new Error(stderr);
  const usage = JSON.parse(
    stderr.slice(stderr.lastIndexOf(USAGE) + USAGE.length),
  ) as NodeJS.ResourceUsage;
  const cpuSeconds = (usage.userCPUTime + usage.systemCPUTime) / 1e6;
  return { stdout, seconds: durationMs / 1_000, cpuSeconds, peakMB: usage.maxRSS / 1_000 };
}

async function measure(bench: Bench, flags: string, root = packageRoot()): Promise<Measured> {
  const out = mkdtempSync(join(tmpdir(), "faultline-failovers-"));
  bench.say(`failovers: ${flags}`);
  try {
    const run = await command(
      ["run", "level2/kill-active", ...flags.split(" "), "--out", out],
      root,
    );
    const check = await command(["check", join(out, "runs/latest")], root);
    const files = [RUN_FILES.history, RUN_FILES.events, RUN_FILES.verdict];
    const recordBytes = sum(files.map((file) => statSync(join(out, "runs/latest", file)).size));
    return { verdict: JSON.parse(run.stdout) as VerdictDocument, run, check, recordBytes };
  } finally {
    rmSync(out, { recursive: true, force: true });
  }
}

/** `--full` adds 200 failovers of the guest book, which take about 20 minutes. */
export async function failovers(bench: Bench): Promise<readonly Row[]> {
  // The first run may build the images.
  await measure(bench, GUEST_BOOK);
  const single: Measured[] = [];
  const series: Measured[] = [];
  for (let seed = 1; seed <= bench.count(1, 3); seed += 1) {
    single.push(await measure(bench, `${GUEST_BOOK} --seed ${seed}`));
    series.push(await measure(bench, `${GUEST_BOOK} --seed ${seed} --failovers ${SHORT}`));
  }
  const secondsOf = (runs: readonly Measured[]): number =>
    median(runs.map(({ run }) => run.seconds));
  const overheads = series.flatMap(({ verdict }) => overheadsIn(verdict));
  const failed = [...single, ...series].filter(({ verdict }) => verdict.verdict !== "pass");
  return [
    fact(
      `The guest book, one failover and ${SHORT}, s`,
      `${secondsOf(single).toFixed(1)}; ${secondsOf(series).toFixed(1)}`,
    ),
    atMost(`Time of ${SHORT} failovers over that of one`, secondsOf(series) / secondsOf(single), 5),
    figure("A further failover, beyond its downtime", overheads, { unit: "s", decimals: 1 }),
    atMost("The same on average, s", mean(overheads), 3),
    ...aimRows(series.map(({ verdict }) => failoverViews(verdict))),
    atMost("Runs that did not pass", failed.length, 0),
    ...(await growthRows(bench, "Simulated", "--bed sim")),
    ...(bench.isFull ? await growthRows(bench, "The guest book", GUEST_BOOK) : []),
  ];
}

/** Stories and suspects must cost a passing series little time, and its record little space. */
export async function seriesCost(bench: Bench): Promise<readonly Row[]> {
  const release = await releasedRoot(bench.say, "6d5c1ea6");
  // These runs may build the images. The second also has few writes.
  await measure(bench, `${GUEST_BOOK} --rate 20`, release);
  const few = await measure(bench, `${GUEST_BOOK} --rate 20`);
  const line = `${GUEST_BOOK} --seed 1 --failovers ${SHORT}`;
  const released = await measure(bench, line, release);
  const current = await measure(bench, line);
  const writes = current.verdict.operations.ok / few.verdict.operations.ok;
  const failed = [few, released, current].filter(({ verdict }) => verdict.verdict !== "pass");
  return [
    fact(
      `${SHORT} failovers in 0.11.0 and now, s`,
      `${released.run.seconds.toFixed(1)}; ${current.run.seconds.toFixed(1)}`,
    ),
    atMost("Their time over that of 0.11.0", current.run.seconds / released.run.seconds, 1.1),
    atMost(
      `Growth of the record over that of the writes, at ${writes.toFixed(0)} times as many`,
      current.recordBytes / few.recordBytes / writes,
      1,
    ),
    ...aimRows([failoverViews(current.verdict)]),
    atMost("Runs that did not pass", failed.length, 0),
  ];
}

/** A failover costs the time from the fault before it to its own, which includes the aiming. */
function aimRows(series: readonly (readonly FailoverView[])[]): readonly Row[] {
  const all = series.flatMap((views) =>
    views.slice(1).map((view, index) => ({
      isAimed: view.aim !== undefined,
      costMs: view.atMs - (views[index]?.atMs ?? Number.NaN),
      downtimeMs: downtimeOf(view) ?? Number.NaN,
    })),
  );
  const aimed = all.filter(({ isAimed }) => isAimed);
  const random = all.filter(({ isAimed }) => !isAimed);
  if (aimed.length === 0)
    return [fact("Aimed failovers", "none", { target: "half", isMet: false })];
  const costOf = (some: typeof all): number => mean(some.map(({ costMs }) => costMs));
  const downtimesOf = (some: typeof all): number[] => some.map(({ downtimeMs }) => downtimeMs);
  return [
    atMost(
      "Time of an aimed failover over that of a random one",
      costOf(aimed) / costOf(random),
      1.2,
    ),
    figure("Downtime of an aimed failover", downtimesOf(aimed), { unit: "ms", decimals: 0 }),
    figure("Downtime of a random failover", downtimesOf(random), { unit: "ms", decimals: 0 }),
  ];
}

/** The seconds from each fault to the next, without its downtime. */
export function overheadsIn(verdict: VerdictDocument): readonly number[] {
  const views = failoverViews(verdict);
  return views.slice(0, -1).map((view, index) => {
    const spanMs = (views[index + 1]?.atMs ?? Number.NaN) - view.atMs;
    return (spanMs - (downtimeOf(view) ?? Number.NaN)) / 1_000;
  });
}

async function growthRows(bench: Bench, name: string, flags: string): Promise<readonly Row[]> {
  const short = await measure(bench, `${flags} --seed 1 --failovers ${SHORT}`);
  const long = await measure(bench, `${flags} --seed 1 --failovers ${LONG}`);
  const operationsOf = ({ verdict: { operations } }: Measured): number =>
    operations.ok + operations.fail + operations.info;
  const growth = (what: string, read: (measured: Measured) => number): Row =>
    atMost(
      `${name}, ${SHORT} to ${LONG} failovers: growth of ${what} over that of the operations`,
      read(long) / read(short) / (operationsOf(long) / operationsOf(short)),
      1,
    );
  return [
    fact(
      `${name}, ${LONG} failovers`,
      `${long.verdict.verdict}, ${operationsOf(long)} operations`,
      {
        target: "pass",
        isMet: long.verdict.verdict === "pass",
      },
    ),
    growth("the command's memory", ({ run }) => run.peakMB),
    growth("the judge's memory", ({ check }) => check.peakMB),
    growth("the judge's time", ({ check }) => check.cpuSeconds),
  ];
}
