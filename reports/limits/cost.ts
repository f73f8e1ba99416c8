/** Puts the cost of a distance into words, and lists the parts of the estimated latency. */
import { isSimulated } from "../../harness/record/beds.ts";
import { describeAsGiven } from "./answer.ts";
import type { Cost, Curve, Findings, Interval } from "./curves.ts";
import { describeAcross } from "./flush-range.ts";
import { nameOf } from "./objective.ts";
import { describePlacement, placementsTableOf } from "./placements.ts";
import { askedRtt, bedSourceOf, type Sweep, sampleSourceOf, subjectOf } from "./sweep.ts";
import { describeBudget, describeLatency, describeTime } from "./units.ts";

/** The simulator's event order moves a latency by a few microseconds, which is not worth a digit. */
const rounded = (ms: number): number => Number(ms.toFixed(Math.abs(ms) < 1 ? 2 : 3));

const time = (ms: number): string => {
  if (ms >= 10_000) return describeLatency(ms);
  const shown = rounded(ms);
  return shown < 0 ? `-${describeTime(-shown)}` : describeTime(shown);
};

/** What the distance adds, and the time without distance that the objective then allows. */
export function describeCost({ cost, decision }: Curve, sweep: Sweep): string {
  if (cost === undefined || cost.isSaturated === true) return "";
  const { metric, distanceMs, tailMs, addedMs, budgetMs } = cost;
  const hiddenMs = Math.max(0, -(tailMs?.value ?? 0));
  const hidden =
    rounded(hiddenMs) === 0 ? "" : `; waits for these disks hide ${time(hiddenMs)} of it`;
  const each = `${time(distanceMs.value)} to ${isMixed(sweep) ? "a quick" : "each"} ${metric.kind}`;
  const rank = metric.isMean ? "on average" : `at p${metric.percentile}`;
  const amount =
    time(addedMs) === time(distanceMs.value)
      ? each + hidden
      : `${time(addedMs)} ${rank}, with its waits`;
  const { bandwidthMs = 0 } = cost;
  const isShown = time(addedMs + bandwidthMs) !== time(addedMs);
  const link = isShown ? `, and the link's bandwidth ${time(bandwidthMs)}` : "";
  const adds = `${describeAsGiven(cost.rttMs, sweep)} adds ${amount}${link}.`;
  if (budgetMs === null) return adds;
  if (budgetMs <= 0)
    return decision?.answer === "undecided" ? adds : `${adds} That alone misses the objective.`;
  const subject = sweep.objectives.length > 1 ? `The ${nameOf(metric)} objective` : "The objective";
  const there = askedRtt(sweep) === null ? " there" : "";
  const isTypedFlush = sweep.flushes !== undefined && sweep.basis?.slowSoftwareMs === undefined;
  const isUnchecked =
    isTypedFlush && decision?.answer === "yes" && SOURCES[cost.baseSource] === "assumed";
  const check = isUnchecked ? ", software included: check that with --base-latency" : "";
  return `${adds} ${subject} holds${there} if a ${metric.kind} takes under ${describeBudget(budgetMs)} without distance${check}.`;
}

/** A workload's requests differ, and the count is that of its quicker ones. */
function isMixed({ request, basis }: Sweep): boolean {
  return request !== undefined && (basis?.operations ?? basis?.batch) === undefined;
}

function tailNameOf(costs: readonly Cost[], sweep: Sweep): string {
  if (costs.some(({ tailMs }) => rounded(tailMs?.value ?? 0) < 0)) return "+ change in queues";
  if (isMixed(sweep)) return "+ more trips, waits";
  if (sweep.isImpaired === true) return "+ jitter, loss, waits";
  if (
    costs.some(({ bandwidthMs = 0, tailMs }) => bandwidthMs > Math.max(0, tailMs?.value ?? 0) / 2)
  )
    return "+ bandwidth, waits";
  const isLoaded =
    costs.some(({ clients = 1 }) => clients > 1) ||
    sweep.measurements.some((point) => (point.model ?? point).openLoop);
  if (!isLoaded) return "+ other waits";
  return sweep.isDatabase === true ? "+ waits for the log" : "+ waits under load";
}

const SOURCES: Readonly<Record<Cost["baseSource"], string>> = {
  simulated: "assumed",
  calculated: "assumed",
  stated: "stated",
  measured: "measured",
};

function withError(part: Interval | null, show = time): string {
  if (part === null) return "too few samples";
  if (describeAcross(part, show) !== show(part.value)) return describeAcross(part, show);
  const [low, high] = [part.low, part.high].map(show);
  if (low === high) return show(part.value);
  const value = show(part.value);
  const range = `${low} to ${high}`;
  const unit = / [a-z]+$/.exec(value)?.[0] ?? "";
  const hasOneUnit = [low, high].every((text) => text?.endsWith(unit));
  return `${value} (${hasOneUnit ? range.replaceAll(unit, "") : range})`;
}

/** A head and a row for each part, with a column for each level. Empty without a cost. */
export function partsTableOf(findings: Findings): readonly (readonly string[])[] {
  const { sweep, curves } = findings;
  if (sweep.application !== undefined) return placementsTableOf(findings);
  const costs = curves.flatMap(({ cost, level, afterFailover }) =>
    cost ? { ...cost, level, afterFailover } : [],
  );
  const [first] = costs;
  if (first === undefined) return [];
  const slowMs = curves[0]?.byFlush?.[1].flushMs;
  const disks = slowMs === undefined ? "" : `, ${time(slowMs)} flush`;
  const titleOf = ({ metric, rttMs, clients = 1 }: Cost): string =>
    nameOf(metric) +
    (clients > 1 ? `, ${clients} clients` : "") +
    (askedRtt(sweep) === null ? ` at ${describeAsGiven(rttMs, sweep)}${disks}` : "");
  const isShared = costs.every((cost) => titleOf(cost) === titleOf(first));
  const row = (name: string, cell: (cost: (typeof costs)[number]) => string): string[] => [
    name,
    ...costs.map(cell),
  ];
  const isBusy = curves.some(({ points }) => points.some(({ usable }) => !usable));
  const where =
    sweep.sites === undefined ? `on this ${isBusy ? "busy " : ""}machine` : "on your sites";
  const observed = ({ observedMs, countedRoundTrips }: Cost): string =>
    [
      observedMs === null ? [] : time(observedMs),
      countedRoundTrips === null ? [] : `${countedRoundTrips.toFixed(2)} trips`,
    ]
      .flat()
      .join(", ");
  return [
    row(
      isShared ? titleOf(first) : "",
      ({ level, metric }) => subjectOf(level, sweep) + (isShared ? "" : `, ${nameOf(metric)}`),
    ),
    row(
      `without distance, ${first.baseSource === "measured" && sweep.guest?.isEmulated ? "emulated" : SOURCES[first.baseSource]}`,
      ({ baseMs, baseSource, isSaturatedWithoutDistance }) =>
        isSaturatedWithoutDistance && ["simulated", "measured"].includes(baseSource)
          ? "saturated"
          : withError(baseMs),
    ),
    row(
      `+ round trips, ${bedSourceOf(sweep)}`,
      ({ roundTrips, rttMs }) => `${withError(roundTrips, String)} × ${time(rttMs)}`,
    ),
    row(`${tailNameOf(costs, sweep)}, ${sampleSourceOf(sweep)}`, ({ tailMs, isSaturated }) =>
      isSaturated ? "keep growing" : withError(tailMs),
    ),
    row("= estimate", ({ totalMs, isSaturated }) =>
      isSaturated ? "unbounded" : withError(totalMs),
    ),
    ...(costs.some((cost) => cost.afterFailover)
      ? [row("after a failover", describePlacement)]
      : []),
    ...(isSimulated(sweep.bed) || costs.every((cost) => observed(cost) === "")
      ? []
      : [row(`measured ${where}`, observed)]),
  ];
}
