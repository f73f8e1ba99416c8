/**
 * How many judged failovers a minute a user gets, beside release 0.12.0. Each export is a group of
 * the benchmark. Groups that are run together share their measurements.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { mean, median, sum } from "simple-statistics";
import { attemptWith } from "../../../harness/docker/command.ts";
import { hasImage } from "../../../harness/docker/image.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { downtimeOf, failoverViews } from "../../../reports/model/failovers.ts";
import type { Bench } from "./bench.ts";
import { type Cost, command, overheadsIn } from "./failovers.ts";
import { watchHostMemory } from "./memory.ts";
import { releasedRoot } from "./released-build.ts";
import { atMost, fact, figure, type Row } from "./row.ts";

const RELEASE = "65bed451";
const GUEST_BOOK = "./docs/examples/guestbook";
const APPLICATIONS = "./suites/long/applications";
const SHORT = 20;
const LONG = 200;
const JOBS = 2;

type Series = Cost & { readonly verdict: VerdictDocument };

const measured = new Map<string, Promise<Series>>();
const warmed = new Set<string>();

function wordsOf(folder: string, out: string): readonly string[] {
  // The release cannot read the guest book's COUNT.
  const file = folder === GUEST_BOOK ? "by-id.http" : "requests.http";
  const inputs = ["--guest", `${folder}/compose.yml`, "--workload", `${folder}/${file}`];
  return ["run", "level2/kill-active", ...inputs, "--out", out];
}

async function inFolder<Result>(use: (out: string) => Promise<Result>): Promise<Result> {
  const out = mkdtempSync(join(tmpdir(), "faultline-series-"));
  return use(out).finally(() => rmSync(out, { recursive: true, force: true }));
}

/** Builds the images and copies the members' roots, which only a user's first run pays for. */
async function warm(bench: Bench, folder: string, root: string): Promise<void> {
  if (warmed.has(`${folder} ${root}`)) return;
  warmed.add(`${folder} ${root}`);
  bench.say(`preparing the images of ${folder} for ${root}`);
  await inFolder(async (out) => {
    const words = [join(root, "harness/cli/bin.js"), ...wordsOf(folder, out)];
    const running = execa(process.execPath, words, { reject: false, stdin: "ignore" });
    for await (const line of running.iterable({ from: "stderr" }))
      if (line.includes("containers are up")) running.kill("SIGINT");
  });
}

function seriesOf(bench: Bench, folder: string, count: number, root: string): Promise<Series> {
  const measure = async (out: string): Promise<Series> => {
    await warm(bench, folder, root);
    bench.say(`${count} failovers of ${folder} in ${root}`);
    const flags = ["--seed", "1", "--failovers", String(count)];
    const cost = await command([...wordsOf(folder, out), ...flags], root);
    const text = readFileSync(join(out, "runs/latest", RUN_FILES.verdict), "utf8");
    return { ...cost, verdict: JSON.parse(text) as VerdictDocument };
  };
  const key = `${folder} ${count} ${root}`;
  const series = measured.get(key) ?? inFolder(measure);
  measured.set(key, series);
  return series;
}

async function besideRelease(
  bench: Bench,
  folder: string,
  count: number,
  share: number,
): Promise<readonly Row[]> {
  const released = await seriesOf(bench, folder, count, await releasedRoot(bench.say, RELEASE));
  const current = await seriesOf(bench, folder, count, packageRoot());
  const both = (what: string, read: (series: Series) => number | string): Row =>
    fact(`${what}, in 0.12.0 and now`, `${read(released)}; ${read(current)}`);
  return [
    both(`${count} failovers, s`, ({ seconds }) => seconds.toFixed(1)),
    atMost("Their time over that of 0.12.0", current.seconds / released.seconds, share),
    both("A failover beyond its downtime, median, s", ({ verdict }) =>
      median([...overheadsIn(verdict)]).toFixed(2),
    ),
    both("Downtime, median (range), ms", downtimesIn),
    both("Writes that a failover interrupts, mean", interruptedIn),
    both("Verdict", ({ verdict }) => verdict.verdict),
    atMost("Changed verdicts", Number(current.verdict.verdict !== released.verdict.verdict), 0),
  ];
}

function downtimesIn({ verdict }: Series): string {
  const all = failoverViews(verdict).map((view) => Math.round(downtimeOf(view) ?? Number.NaN));
  return `${median(all)} (${Math.min(...all)} to ${Math.max(...all)})`;
}

function interruptedIn({ verdict }: Series): string {
  return mean(failoverViews(verdict).map(({ writes }) => sum(Object.values(writes)))).toFixed(1);
}

export async function seriesTime(bench: Bench): Promise<readonly Row[]> {
  const series = await seriesOf(bench, GUEST_BOOK, SHORT, packageRoot());
  const { verdict } = series.verdict;
  return [
    fact(`${SHORT} failovers, s`, series.seconds.toFixed(1)),
    fact(
      "A failover beyond its downtime, median, s",
      median([...overheadsIn(series.verdict)]).toFixed(2),
    ),
    fact("Downtime, median (range), ms", downtimesIn(series)),
    fact("Writes that a failover interrupts, mean", interruptedIn(series)),
    fact("Verdict", verdict, { target: "pass", isMet: verdict === "pass" }),
  ];
}

export async function seriesStep(bench: Bench): Promise<readonly Row[]> {
  const { verdict } = await seriesOf(bench, GUEST_BOOK, SHORT, packageRoot());
  const bounds = [{ of: "p50", atMost: 0.7 }] as const;
  const options = { unit: "s", decimals: 2, bounds };
  return [figure("A failover, beyond its downtime", overheadsIn(verdict), options)];
}

/** The release runs one cluster at a time, so one of its runs gives its rate. */
export async function seriesRate(bench: Bench): Promise<readonly Row[]> {
  const released = await seriesOf(bench, GUEST_BOOK, SHORT, await releasedRoot(bench.say, RELEASE));
  await warm(bench, GUEST_BOOK, packageRoot());
  const flags = `--failovers ${SHORT} --runs ${JOBS} --jobs ${JOBS}`;
  bench.say(`${flags} of ${GUEST_BOOK}`);
  const { seconds, stdout } = await inFolder((out) =>
    command([...wordsOf(GUEST_BOOK, out), ...flags.split(" ")], packageRoot()),
  );
  const { verdict } = JSON.parse(stdout) as { readonly verdict: string };
  const rate = (60 * JOBS * SHORT) / seconds;
  const ratio = rate / ((60 * SHORT) / released.seconds);
  return [
    fact(
      `Failovers a minute with \`${flags}\`; over those of 0.12.0`,
      `${rate.toFixed(1)}; ${ratio.toFixed(2)}`,
      { target: "≥ 30, or ≥ 2.4", isMet: rate >= 30 || ratio >= 2.4 },
    ),
    fact("Their verdict", verdict, { target: "pass", isMet: verdict === "pass" }),
  ];
}

/** `FAULTLINE_APPLICATIONS` names the archive of `.ci/fetch-applications`, if an image is missing. */
async function requireImages(bench: Bench, names: readonly string[]): Promise<void> {
  for (const name of ["root", ...names]) {
    const tag = `faultline-applications/${name}`;
    if (await hasImage(tag, attemptWith(process.env))) continue;
    bench.say(`building ${tag}`);
    const path = "ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
    const archive = process.env["FAULTLINE_APPLICATIONS"];
    if (name !== "root")
      await execa("docker", ["build", "--target", name, "-t", tag, `${APPLICATIONS}/images`]);
    else if (archive === undefined) throw new Error("FAULTLINE_APPLICATIONS is not set");
    else await execa("docker", ["import", "--change", path, archive, tag]);
  }
}

export function applicationSeries(name: string): (bench: Bench) => Promise<readonly Row[]> {
  return async (bench) => {
    await requireImages(bench, ["postgres", name]);
    return besideRelease(bench, `${APPLICATIONS}/${name}`, 10, 0.75);
  };
}

/** The command's own memory leaves out the controller's container, which holds the record. */
export async function seriesGrowth(bench: Bench): Promise<readonly Row[]> {
  const withMemory = async (count: number): Promise<Series & { readonly harnessMB: number }> => {
    await warm(bench, GUEST_BOOK, packageRoot());
    measured.delete(`${GUEST_BOOK} ${count} ${packageRoot()}`);
    const stopWatch = await watchHostMemory("/app/dist/bin/harness/controller.js");
    const series = await seriesOf(bench, GUEST_BOOK, count, packageRoot());
    return { ...series, harnessMB: series.peakMB + stopWatch() };
  };
  const short = await withMemory(SHORT);
  const long = await withMemory(LONG);
  const { verdict } = long.verdict;
  return [
    fact(`${LONG} failovers`, verdict, { target: "pass", isMet: verdict === "pass" }),
    atMost(`Their time over that of ${SHORT}`, long.seconds / short.seconds, 10),
    atMost("The same for the harness's peak memory", long.harnessMB / short.harnessMB, 2),
  ];
}
