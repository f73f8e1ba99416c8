/**
 * What a series of failovers costs the judge: 200 faults against one, with as many writes. The
 * simulator supplies the records. For a compose guest they also get the events that only a real
 * guest reports, at their real rates.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Plan, parsePlan } from "../../../chaos/plan/plan.ts";
import { bedStarter } from "../../../chaos/run/beds.ts";
import { judgeRun } from "../../../chaos/run/judge-run.ts";
import { runScenario } from "../../../chaos/run/run.ts";
import { isAnnouncement } from "../../../harness/check/shared/events.ts";
import { median } from "../../../harness/check/shared/stats.ts";
import { readEvents, readHistory } from "../../../harness/record/reader.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import type { HistoryLine, RunEvent } from "../../../harness/record/types.ts";
import { readPinned } from "../../chaos/quick/verdict/pinned-record.ts";
import { fact, type Row } from "./row.ts";

const FAULTS = 200;
const WRITES = 100_000;
const PROBE_PERIOD_MS = 50;
const RATIO_MAX = 2;
const ROUNDS = 3;
const IO_REPORT_US = 250_000;

interface Recorded {
  readonly plan: Plan;
  readonly lines: readonly HistoryLine[];
  readonly events: readonly RunEvent[];
}

export async function judgeCost(): Promise<readonly Row[]> {
  const simulated = await simulate(FAULTS, 0);
  const series = withAllWrites(simulated);
  const single = withAllWrites(await simulate(1, PROBE_PERIOD_MS * writesIn(simulated)));
  return [
    compare("built-in guest", series, single),
    compare("request file on a compose guest", asComposeGuest(series), asComposeGuest(single)),
  ];
}

function compare(what: string, series: Recorded, single: Recorded): Row {
  const rounds = Array.from({ length: ROUNDS }, () => [timed(series), timed(single)] as const);
  const manyMs = median(rounds.map(([many]) => many)) ?? Number.NaN;
  const oneMs = median(rounds.map(([, one]) => one)) ?? Number.NaN;
  const writes = writesIn(series);
  return fact(
    `judge ${FAULTS} faults against one, ${what}`,
    `${(manyMs / oneMs).toFixed(2)} ×: ${manyMs.toFixed(0)} against ${oneMs.toFixed(0)} ms of CPU, ${writes} writes, ${series.events.length} events`,
    { target: `≤ ${RATIO_MAX} ×`, isMet: manyMs <= RATIO_MAX * oneMs && writes >= WRITES },
  );
}

/** A check that does not pass may have stopped early, so its time would say nothing. */
function timed({ plan, lines, events }: Recorded): number {
  const began = process.cpuUsage();
  const { checks } = judgeRun(plan, { lines, events });
  const { user, system } = process.cpuUsage(began);
  const problem = checks.find(({ verdict }) => verdict !== "pass");
  if (problem !== undefined) throw new Error(`${problem.name}: ${problem.why}`);
  return (user + system) / 1_000;
}

function writesIn({ lines }: Recorded): number {
  return lines.filter((line) => line.type === "invoke" && line.role === "probe").length;
}

/** Kills and restarts the active host, each time once the pair is duplex again. */
async function simulate(faults: number, firstAtMs: number): Promise<Recorded> {
  const pinned = parsePlan(JSON.stringify(readPinned("restart").plan), RUN_FILES.plan);
  const restart = { fault: "restart-host", on: "active", forMs: 300, intoWriteUs: 500 };
  const steps = Array.from({ length: faults }, (_, index) => {
    const when = index === 0 ? null : { after: "duplex", plusMs: 300 };
    return { ...restart, atMs: index === 0 ? firstAtMs : null, when };
  });
  const spec = { ...pinned.workload.spec, kind: "probe" };
  const workload = { ...pinned.workload, name: "probe", spec, probePeriodMs: PROBE_PERIOD_MS };
  const plan = parsePlan(JSON.stringify({ ...pinned, steps, workload }), RUN_FILES.plan);
  const runRoot = mkdtempSync(join(tmpdir(), "faultline-judge-"));
  try {
    const { folder } = await runScenario(plan, {
      startBed: bedStarter("sim", { env: {} }),
      runRoot,
      startedAt: new Date(),
      commit: "",
      environment: {},
      replayOf: () => "",
      onProgress: () => undefined,
    });
    const { lines } = readHistory(join(folder, RUN_FILES.history));
    return { plan, lines, events: readEvents(join(folder, RUN_FILES.events)).lines };
  } finally {
    rmSync(runRoot, { recursive: true, force: true });
  }
}

/** Simulating them all would take minutes, so each operation is repeated with other keys. */
function withAllWrites(record: Recorded): Recorded {
  const copies = Math.ceil(WRITES / writesIn(record));
  const lines = record.lines.flatMap((line): readonly HistoryLine[] => {
    if (!("op" in line)) return [line];
    return Array.from({ length: copies }, (_, copy) => ({
      ...line,
      op: line.op * copies + copy,
      process: line.process * copies + copy,
      ...("key" in line && { key: `${line.key}/${copy}` }),
    }));
  });
  return { ...record, lines };
}

function asComposeGuest({ plan, lines, events }: Recorded): Recorded {
  const real = parsePlan(JSON.stringify(readPinned("slow-guest").plan), RUN_FILES.plan);
  const added: RunEvent[] = [
    { at: 0, source: "harness", what: "guest", name: "db", mount: "loop" },
    { at: 0, source: "harness", what: "application", services: ["app"], site: "a" },
  ];
  const boots = events.filter(isAnnouncement);
  for (const [index, { at, source }] of boots.entries()) {
    added.push({ at, source, what: "guest-mounted" });
    for (const state of ["waiting", "started", "listening", "healthy"] as const)
      added.push({ at, source, what: "guest-member", member: "db", state });
    const end = boots[index + 1]?.at ?? events.at(-1)?.at ?? at;
    for (let to = at + IO_REPORT_US; to < end; to += IO_REPORT_US)
      added.push({
        at: to,
        source,
        what: "guest-io",
        bytes: 4_096,
        flushes: 1,
        spanUs: IO_REPORT_US,
      });
  }
  const workload = { ...real.workload, probePeriodMs: PROBE_PERIOD_MS };
  return {
    plan: { ...real, steps: plan.steps, converge: plan.converge, workload },
    lines,
    events: [...added, ...events].sort((left, right) => left.at - right.at),
  };
}
