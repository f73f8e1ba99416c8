/**
 * Runs benchmark groups and prints their results with their targets. A group in ./published.ts also
 * replaces its section in docs/internals/measurements.md, if the code is committed.
 * Usage: npm run bench [-- --full] [-- --only <group> ...]. Exits 1 if a target is missed.
 */

import { execFileSync } from "node:child_process";
import { cpus, loadavg, totalmem } from "node:os";
import { parseArgs } from "node:util";
import { locateProxy } from "../../../harness/bed/proxy/find-proxy.ts";
import { accuracy } from "./accuracy/accuracy.ts";
import { capacity } from "./accuracy/capacity.ts";
import { database } from "./accuracy/database.ts";
import { answerTime } from "./answer.ts";
import { application, miniflux, stackRun } from "./application.ts";
import type { Bench } from "./bench.ts";
import { checkerRows } from "./checker.ts";
import { checkpoints } from "./checkpoints.ts";
import { countCost } from "./count-cost.ts";
import { countLook } from "./count-look.ts";
import { failovers, seriesCost } from "./failovers.ts";
import {
  falseFailovers,
  lockstepFalseFailovers,
  simulatedFalseFailovers,
} from "./false-failovers.ts";
import { firstBoot } from "./first-boot.ts";
import { headline } from "./headline.ts";
import { images } from "./images.ts";
import { judgeCost } from "./judge.ts";
import { kills, lockstepKills } from "./kills.ts";
import { limits } from "./limits.ts";
import { live } from "./live.ts";
import { migrations } from "./lockstep.ts";
import { catchUp } from "./mirror/backlog.ts";
import { mirrorPrice } from "./mirror/pgbench.ts";
import { recoverySite } from "./mirror/recovery-site.ts";
import { takeover } from "./mirror/takeover.ts";
import { mirrorVolume } from "./mirror/volume.ts";
import { native } from "./native.ts";
import { nativeSizes } from "./native-size.ts";
import { nativeStalls } from "./native-stalls.ts";
import { planning } from "./planning.ts";
import { PUBLISHED } from "./published.ts";
import { realSites } from "./real-sites.ts";
import { recording } from "./recording.ts";
import { type MeasuredGroup, renderFigures, renderGroup } from "./report.ts";
import { resyncRate } from "./resync-rate.ts";
import { type Row, unmeasured } from "./row.ts";
import { writeSection } from "./section.ts";
import {
  applicationSeries,
  seriesGrowth,
  seriesRate,
  seriesStep,
  seriesTime,
} from "./series-pace.ts";
import { speed, testTime } from "./speed.ts";
import { stalls } from "./stalls.ts";

const WORST_STATUS = 1;
const USAGE_STATUS = 4;

interface Group {
  readonly title: string;
  measure(bench: Bench): Promise<readonly Row[]>;
}

const GROUPS: Readonly<Record<string, Group>> = {
  headline: { title: "Failure of the active host, `local`", measure: headline },
  kills: { title: "Host crashes at Level 2, `local`", measure: kills },
  "lockstep-kills": { title: "Host crashes at Level 3, `local`", measure: lockstepKills },
  native: { title: "PostgreSQL and Redis on the mirrored disk, `local`", measure: native },
  "mirror-price": { title: "The price of the mirror, `local`", measure: mirrorPrice },
  "mirror-volume": {
    title: "Reads, writes and commits on the mirror, `local`",
    measure: mirrorVolume,
  },
  takeover: { title: "PostgreSQL's recovery on the mirror, `local`", measure: takeover },
  "recovery-site": { title: "PostgreSQL with a recovery site, `local`", measure: recoverySite },
  "catch-up": { title: "Catch-up of a recovery site, `local`", measure: catchUp },
  "native-stalls": { title: "Component failures under PostgreSQL, `local`", measure: nativeStalls },
  checkpoints: { title: "Redis in a VM image at Level 3, emulated, `local`", measure: checkpoints },
  images: { title: "The start and the uploads of a VM image, emulated, `local`", measure: images },
  "native-size": {
    title: "PostgreSQL by size of the data, `local`",
    measure: nativeSizes,
  },
  lockstep: {
    title: "Live migration, `local`",
    measure: migrations,
  },
  stalls: { title: "Component failures at Level 2, `local`", measure: stalls },
  speed: { title: "Speed against the last release", measure: speed },
  "test-time": { title: "`npm test`", measure: testTime },
  "resync-rate": { title: "Resync across a long link", measure: resyncRate },
  "false-failovers": { title: "False failovers at Level 2", measure: falseFailovers },
  "lockstep-false-failovers": {
    title: "False failovers at Level 3",
    measure: lockstepFalseFailovers,
  },
  "simulated-false-failovers": {
    title: "False failovers in the simulator",
    measure: simulatedFalseFailovers,
  },
  checker: {
    title: "The linearizability checker",
    measure: (bench) => checkerRows({ seeds: bench.isFull ? [1, 2, 3, 4, 5, 6] : [1, 2] }),
  },
  judge: { title: "The judge on a series of failovers", measure: judgeCost },
  "real-sites": { title: "Your own sites, `ssh`", measure: realSites },
  live: { title: "A cluster that stays up, `local`", measure: live },
  application: { title: "The guest book after a crash, `compose`", measure: application },
  miniflux: { title: "Miniflux after a crash, `compose`", measure: miniflux },
  failovers: { title: "Repeated failovers, `compose` and `sim`", measure: failovers },
  "series-cost": {
    title: "A passing series against the last release, `compose`",
    measure: seriesCost,
  },
  "series-growth": { title: "200 failovers of the guest book, `compose`", measure: seriesGrowth },
  "series-time": { title: "20 failovers of the guest book, `compose`", measure: seriesTime },
  "series-step": { title: "One failover of a series, `compose`", measure: seriesStep },
  "series-rate": { title: "Two clusters side by side, `compose`", measure: seriesRate },
  "series-miniflux": {
    title: "10 failovers of Miniflux, `compose`",
    measure: applicationSeries("miniflux"),
  },
  "series-gitea": {
    title: "10 failovers of Gitea, `compose`",
    measure: applicationSeries("gitea"),
  },
  "count-cost": { title: "The guest book against 0.13.0, `compose`", measure: countCost },
  "count-look": { title: "One look of `COUNT`", measure: countLook },
  recording: { title: "Drafts from a long recording", measure: recording },
  "first-boot": { title: "Eight files after one slow first boot, `compose`", measure: firstBoot },
  "stack-run": { title: "A passing run of the whole guest book, `compose`", measure: stackRun },
  limits: { title: "Distance sweeps", measure: limits },
  answer: { title: "The distance guide's answer, `compose`", measure: answerTime },
  planning: { title: "A planner's question", measure: planning },
  accuracy: { title: "The links of the beds against real packets", measure: accuracy },
  database: { title: "The default answer against PostgreSQL on the mirror", measure: database },
  capacity: { title: "Bandwidth and resync time against real packets", measure: capacity },
};

const say = (line: string): void => {
  process.stderr.write(`${line}\n`);
};

async function main(): Promise<void> {
  const { full, only } = parseArgs({
    options: {
      full: { type: "boolean", default: false },
      only: { type: "string", multiple: true },
    },
  }).values;
  const unknown = only?.filter((name) => GROUPS[name] === undefined) ?? [];
  if (unknown.length > 0) {
    say(`unknown group ${unknown.join(", ")}; choose from ${Object.keys(GROUPS).join(", ")}`);
    process.exit(USAGE_STATUS);
  }
  // The groups of Level 3 call their times emulated.
  process.env["FAULTLINE_ACCELERATOR"] = "emulator";
  const bench: Bench = {
    isFull: full,
    count: (normal, most) => (full ? most : normal),
    say,
  };
  const chosen = Object.entries(GROUPS).filter(([name]) => only?.includes(name) !== false);
  const when = `on ${new Date().toISOString().slice(0, 10)} at ${commit()}`;
  let isMissed = false;
  for (const [name, group] of chosen) {
    const measured = await measureGroup(name, group, bench);
    const command = `npm run bench -- ${full ? "--full " : ""}--only ${name}`;
    const conditions = `\`${command}\` ${when}; ${machine()}. Proxy: ${proxyName()}.`;
    process.stdout.write(`${renderGroup(measured, conditions)}\n\n`);
    const selection = PUBLISHED[name];
    const figures = selection === undefined ? null : renderFigures(measured, conditions, selection);
    if (figures !== null) writeSection(name, figures);
    isMissed ||= measured.rows.some(({ missed }) => missed.length > 0);
  }
  process.exit(isMissed ? WORST_STATUS : 0);
}

async function measureGroup(name: string, group: Group, bench: Bench): Promise<MeasuredGroup> {
  const loadBefore = loadavg()[0] ?? 0;
  const began = performance.now();
  const rows = await group
    .measure(bench)
    .catch((error: unknown) => [unmeasured(`group ${name}`, error)]);
  const seconds = (performance.now() - began) / 1_000;
  say(`${name}: ${seconds.toFixed(0)} s`);
  return { title: group.title, rows, seconds, loadBefore, loadAfter: loadavg()[0] ?? 0 };
}

/** Changed pages do not count, so one benchmark can follow another. */
function commit(): string {
  const git = (...args: string[]): string => execFileSync("git", args, { encoding: "utf8" }).trim();
  const changes = git("status", "--porcelain", "-uno", "--", ".", ":!docs", ":!README.md");
  return `${git("rev-parse", "--short", "HEAD")}${changes === "" ? "" : "-dirty"}`;
}

function machine(): string {
  const gib = (totalmem() / 2 ** 30).toFixed(0);
  const model = cpus()[0]?.model ?? "unknown";
  return `${cpus().length} cores (${model}), ${gib} GiB, Node ${process.version}`;
}

function proxyName(): string {
  const found = locateProxy({ env: process.env });
  if (found?.kind === "embedded") return "embedded";
  if (found === null) return "toxiproxy, installed by the first run";
  return found.kind === "url" ? found.url : `toxiproxy ${found.version ?? "(version unknown)"}`;
}

main().catch((error: unknown) => {
  say(error instanceof Error ? (error.stack ?? error.message) : String(error));
  process.exit(USAGE_STATUS);
});
