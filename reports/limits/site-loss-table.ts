/**
 * Builds the table in the HTML report of `faultline limits` that compares three ways to survive the
 * loss of a site: a mirrored disk (Level 2), lockstep (Level 3) and an asynchronous copy for
 * disaster recovery (`dr`). It shows their typical latency, downtime and lost writes.
 *
 * The sweep is the whole experiment. A point is its measurements at one distance, and a curve is
 * the points of one level.
 */

import { isSimulated } from "../../harness/record/beds.ts";
import { counted } from "../model/format.ts";
import { describeAsGiven } from "./answer.ts";
import { nearestFirst } from "./columns.ts";
import type { Curve, Findings, FlushEnd, Point } from "./curves.ts";
import {
  askedRtt,
  bedSourceOf,
  DR_WRITES_PER_SECOND,
  isProbeLoad,
  type Sweep,
  subjectOf,
} from "./sweep.ts";
import { describeTime } from "./units.ts";

const OPTIONS = { 2: "Level 2: mirrored disk, VM restarts", 3: "Level 3: lockstep, VM continues" };

type Placed = Pick<Curve, "points" | "afterFailover">;

interface SiteLoss {
  readonly title: string;
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/**
 * Uses the distance that the user asked about. For a range, it uses each option's farthest point
 * that meets the objectives, with the slower disks. Null if no site loss was measured.
 */
export function siteLossOf({ sweep, curves, dr }: Findings): SiteLoss | null {
  const isLost = ({ downtimeMs }: Point): boolean => downtimeMs !== null;
  if (!curves.some(({ points }) => points.some(isLost))) return null;
  const asked = askedRtt(sweep);
  // On real processes, the slower disks have only simulated points.
  const end = !isSimulated(sweep.bed) ? undefined : asked === null ? 1 : 0;
  const endOf = (curve?: Curve): FlushEnd | undefined =>
    end === undefined ? end : curve?.byFlush?.[end];
  const pointOf = (curve: Placed | undefined): Point | undefined => {
    const { points = [], afterFailover } = curve ?? {};
    if (asked !== null) return points.find(({ setRttMs }) => setRttMs === asked);
    const lost = nearestFirst(points.filter(isLost));
    const limitMs = afterFailover?.limitRttMs ?? Infinity;
    // An asynchronous copy has no objectives.
    const met = lost.filter(({ meets, setRttMs }) => meets !== false && setRttMs <= limitMs);
    return met.findLast(({ answer }) => answer === "yes") ?? met.at(-1) ?? lost[0];
  };
  const load = isProbeLoad(sweep) ? "" : ", under the test's load, not yours";
  const shown = (curve?: Curve): Placed | undefined =>
    curve && { ...curve, points: (endOf(curve) ?? curve).points };
  const row = (name: string, curve: Placed | undefined, flag = ""): readonly string[] => {
    const point = pointOf(curve);
    if (point === undefined) return [name, `not measured${flag}`, "", "", ""];
    const place = asked === null ? `, at ${describeAsGiven(point.setRttMs, sweep)}` : "";
    return [
      name + place,
      ...cellsOf(point, name === OPTIONS[2] && !sweep.bootMs && !sweep.guest?.isNative),
      point.peakBlocks === undefined ? "not measured" : counted(point.peakBlocks, "block") + load,
    ];
  };
  // A native guest, an ordinary program such as PostgreSQL, has Level 3 only in a VM image.
  const isNative = sweep.guest?.isNative === true;
  const advice = sweep.canDr === true ? " (add --with-dr)" : "";
  const names = isNative ? { ...OPTIONS, 3: "Level 3: checkpoints, VM continues" } : OPTIONS;
  const hasLevel3 = !isNative || sweep.levels.includes(3);
  const levels = (hasLevel3 ? ([2, 3] as const) : ([2] as const)).map((level) =>
    row(names[level], shown(curves.find((curve) => curve.level === level))),
  );
  const flushMs = endOf(curves[0])?.flushMs;
  const disks = flushMs === undefined ? "" : `, ${describeTime(flushMs)} flush`;
  const drFlushMs = end === 1 && dr.length > 0 ? curves[0]?.byFlush?.[0].flushMs : undefined;
  const copy = `Asynchronous copy${drFlushMs === undefined ? "" : `, ${describeTime(drFlushMs)} flush`}`;
  return {
    title: `What losing a site costs${asked === null ? "" : ` at ${describeAsGiven(asked, sweep)}`}`,
    head: [
      "Option",
      `Typical ${sweep.measurements.some(({ requests }) => requests) ? "request" : "write"} (${bedSourceOf(sweep)}${disks})`,
      `Downtime (${bedSourceOf(sweep)}${sweep.bootMs ? describeBoot(sweep) : ""})`,
      "Confirmed writes lost",
      "Peak divergence",
    ],
    rows:
      sweep.system === undefined
        ? [...levels, row(copy, { points: dr }, advice)]
        : [row(subjectOf(0, sweep), shown(curves[0]))],
  };
}

/** The boot time in a downtime, to follow its source. Only Level 2 boots after a site loss. */
export function describeBoot({ levels, bootMs = 0, guest }: Sweep): string {
  if (!levels.includes(2)) return "";
  const boot = guest?.isNative === true ? "extra boot" : "boot";
  return bootMs === 0 ? `, 0 s ${boot} assumed` : `, ${describeTime(bootMs)} ${boot} stated`;
}

/** @param lacksBoot the downtime leaves out the boot of a VM that restarts */
function cellsOf(point: Point, lacksBoot: boolean): readonly string[] {
  const { requestMs, writeMs, downtimeMs, lostWrites, dr, lag } = point;
  const time = (ms: number | null): string => {
    if (ms === null) return "unknown";
    return ms < 1_000 ? `${ms.toFixed(ms < 20 ? 1 : 0)} ms` : `${(ms / 1_000).toFixed(1)} s`;
  };
  const typical = time((requestMs ?? writeMs).p50);
  const lost = lostWrites === 0 ? "none" : String(lostWrites ?? "unknown");
  const boot = lacksBoot && downtimeMs !== null ? " + the VM's boot" : "";
  if (dr === undefined) return [typical, time(downtimeMs) + boot, lost];
  const downtime = `${time(downtimeMs)} + the operator's decision`;
  if (lag === null) return [typical, downtime, "unknown"];
  if (lag !== undefined)
    return [
      typical,
      downtime,
      lag.worstMs === null ? "keeps growing" : `up to the last ${describeTime(lag.worstMs)}`,
    ];
  return [typical, downtime, `${lost}, at ${DR_WRITES_PER_SECOND} writes/s`];
}
