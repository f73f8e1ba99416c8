/** The parts of the printed page that the terminal does not show. */
import { isSimulated } from "../../harness/record/beds.ts";
import { describeAsGiven } from "./answer.ts";
import type { Findings, Point } from "./curves.ts";
import { askedRtt, DR_WRITES_PER_SECOND, type Sweep, subjectOf } from "./sweep.ts";

const OPTIONS = { 2: "Level 2: mirrored disk, VM restarts", 3: "Level 3: lockstep, VM continues" };

export function questionOf({ sweep, objectives }: Findings): string {
  const asked = askedRtt(sweep);
  const goals = objectives.map(({ text }) => text).join(" and ");
  const given = sweep.isImpaired === true ? ` With ${sweep.conditions.join(", ")}.` : "";
  const link = sweep.understood === undefined ? given : ` ${sweep.understood}`;
  const request = (sweep.request === undefined ? "" : ` A request is: ${sweep.request}.`) + link;
  const rate = sweep.measurements[0]?.openLoop?.perSecond;
  const load = rate === undefined ? "" : ` at ${rate} a second`;
  if (asked === null) return `How far apart can two sites be and meet ${goals}${load}?${request}`;
  return `Can two sites ${describeAsGiven(asked, sweep)} apart meet ${goals}${load}?${request}`;
}

/** The application, the bed and the date. Older sweeps have no date. */
export function originOf({ system, guest, conditions, bed, startedAt }: Sweep): string {
  const named = conditions.find((it) => it.startsWith("--guest "))?.replace("--guest ", "");
  const inVm = named ?? `the built-in store${guest === undefined ? "" : ` (${guest.name})`}`;
  const application =
    system === undefined ? `${inVm}, on the mirrored pair` : (conditions[0] ?? system);
  const date =
    startedAt === undefined ? "" : ` on ${startedAt.slice(0, 16).replace("T", " at ")} UTC`;
  return `Application: ${application}. ${isSimulated(bed) ? "Simulated" : "Measured"}${date} in bed ${bed}.`;
}

export interface SiteLoss {
  readonly title: string;
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** Compares the options at the asked distance, or else at the farthest with a site loss. */
export function siteLossOf({ sweep, curves, dr }: Findings): SiteLoss | null {
  const lost = curves.flatMap(({ points }) => points.filter((it) => it.downtimeMs !== null));
  if (lost.length === 0) return null;
  const rtt = askedRtt(sweep) ?? Math.max(...lost.map(({ setRttMs }) => setRttMs));
  const row = (name: string, points: readonly Point[] = [], flag = ""): readonly string[] => {
    const point = points.find(({ setRttMs }) => setRttMs === rtt);
    return [name, ...(point === undefined ? [`not measured${flag}`, "", ""] : cellsOf(point))];
  };
  const isNative = sweep.guest?.isNative === true;
  const advice = sweep.canDr === true ? " (add --with-dr)" : "";
  const levels = (isNative ? ([2] as const) : ([2, 3] as const)).map((level) =>
    row(OPTIONS[level], curves.find((curve) => curve.level === level)?.points),
  );
  return {
    title: `What losing a site costs at ${describeAsGiven(rtt, sweep)}`,
    head: [
      "Option",
      `Typical ${sweep.request === undefined ? "write" : "request"}`,
      "Downtime",
      "Confirmed writes lost",
    ],
    rows:
      sweep.system === undefined
        ? [...levels, ...(isNative ? [] : [row("Asynchronous copy", dr, advice)])]
        : [row(subjectOf(0, sweep), curves[0]?.points)],
  };
}

function cellsOf({ requestMs, writeMs, downtimeMs, lostWrites, dr }: Point): readonly string[] {
  const time = (ms: number | null): string => {
    if (ms === null) return "unknown";
    return ms < 1_000 ? `${ms.toFixed(ms < 20 ? 1 : 0)} ms` : `${(ms / 1_000).toFixed(1)} s`;
  };
  const typical = time((requestMs ?? writeMs).p50);
  const lost = lostWrites === 0 ? "none" : String(lostWrites ?? "unknown");
  if (dr === undefined) return [typical, time(downtimeMs), lost];
  const downtime = `${time(downtimeMs)} + the operator's decision`;
  return [typical, downtime, `${lost}, at ${DR_WRITES_PER_SECOND} writes/s`];
}

export function notMeasured(sweep: Sweep): readonly string[] {
  const link = sweep.isImpaired === true ? "" : "jitter, packet loss, ";
  const isLoaded = sweep.measurements.some(({ openLoop }) => openLoop !== undefined);
  const hasBoot = sweep.system !== undefined || (sweep.bootMs ?? 0) > 0;
  return [
    isSimulated(sweep.bed)
      ? "Your hardware: this is a simulation with modelled disks, and processors cost no time."
      : "Your hardware: both sites shared one machine's processors and disk.",
    `A real network: ${link}congestion and rerouting.`,
    ...(sweep.request === undefined
      ? ["Whole requests: each sequential write or query adds its own delay (--request)."]
      : []),
    ...(isLoaded ? [] : ["Load: one client ran at a time, so nothing queued (--rate)."]),
    ...(hasBoot ? [] : ["Your application's start-up, which adds to a restart (--boot-ms)."]),
    sweep.measurements.some(({ downtimeMs }) => downtimeMs !== null)
      ? "Rare events and long outages: each downtime is from one site loss."
      : "The loss of a site.",
    ...(sweep.system === undefined
      ? ["A vendor's product, which has its own supported limits."]
      : []),
  ];
}
