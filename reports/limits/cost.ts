/** Puts the cost of a distance into words, and lists the parts of the estimated latency. */
import { isSimulated } from "../../harness/record/beds.ts";
import { describeAsGiven } from "./answer.ts";
import type { Cost, Curve, Findings, Interval } from "./curves.ts";
import { nameOf } from "./objective.ts";
import { askedRtt, type Sweep, subjectOf } from "./sweep.ts";
import { describeTime } from "./units.ts";

/** The simulator's event order moves a latency by a few microseconds, which is not worth a digit. */
const time = (ms: number): string => {
  const shown = Number(ms.toFixed(Math.abs(ms) < 1 ? 2 : 3));
  return shown < 0 ? `-${describeTime(-shown)}` : describeTime(shown);
};

/** What the distance adds, and the time without distance that the objective then allows. */
export function describeCost({ cost }: Curve, sweep: Sweep): string {
  if (cost === undefined) return "";
  const { metric, distanceMs, tailMs, addedMs, budgetMs } = cost;
  const hiddenMs = Math.max(0, -(tailMs?.value ?? 0));
  const hidden =
    time(hiddenMs) === time(0) ? "" : `; waits for these disks hide ${time(hiddenMs)} of it`;
  const more =
    time(addedMs) === time(distanceMs.value)
      ? hidden
      : `, and ${time(addedMs)} at p${metric.percentile}`;
  const adds = `${describeAsGiven(cost.rttMs, sweep)} adds ${time(distanceMs.value)} to ${isMixed(sweep) ? "a quick" : "each"} ${metric.kind}${more}.`;
  if (budgetMs === null) return adds;
  if (budgetMs <= 0) return `${adds} That alone misses the objective.`;
  const subject = sweep.objectives.length > 1 ? `The ${nameOf(metric)} objective` : "The objective";
  const holds = tailMs === null ? "can hold only" : "holds";
  const there = askedRtt(sweep) === null ? " there" : "";
  return `${adds} ${subject} ${holds}${there} if a ${metric.kind} takes under ${time(budgetMs)} without distance.`;
}

/** A workload's requests differ, and the count is that of its quicker ones. */
function isMixed({ request, basis }: Sweep): boolean {
  return request !== undefined && basis?.operations === undefined;
}

function tailNameOf(costs: readonly Cost[], sweep: Sweep): string {
  if (costs.some(({ tailMs }) => time(tailMs?.value ?? 0).startsWith("-")))
    return "+ change in queues";
  return isMixed(sweep) ? "+ more trips, loss and queues" : "+ jitter, loss and queues";
}

const SOURCES: Readonly<Record<Cost["baseSource"], string>> = {
  simulated: "assumed",
  calculated: "assumed",
  stated: "stated",
  measured: "measured",
};

function withError(part: Interval | null, show = time): string {
  if (part === null) return "too few samples";
  const [low, high] = [part.low, part.high].map(show);
  if (low === high) return show(part.value);
  const value = show(part.value);
  const range = `${low} to ${high}`;
  const hasOneUnit = [value, high].every((text) => text?.endsWith(" ms"));
  return `${value} (${hasOneUnit ? range.replaceAll(" ms", "") : range})`;
}

/** A head and a row for each part, with a column for each level. Empty without a cost. */
export function partsTableOf({ sweep, curves }: Findings): readonly (readonly string[])[] {
  const costs = curves.flatMap(({ cost, level }) => (cost ? { ...cost, level } : []));
  const [first] = costs;
  if (first === undefined) return [];
  const titleOf = ({ metric, rttMs }: Cost): string =>
    nameOf(metric) + (askedRtt(sweep) === null ? ` at ${describeAsGiven(rttMs, sweep)}` : "");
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
    row(`without distance, ${SOURCES[first.baseSource]}`, ({ baseMs }) => withError(baseMs)),
    row(
      "+ round trips",
      ({ roundTrips, rttMs }) => `${withError(roundTrips, String)} × ${time(rttMs)}`,
    ),
    row(tailNameOf(costs, sweep), ({ tailMs }) => withError(tailMs)),
    row("= estimate", ({ totalMs }) => withError(totalMs)),
    ...(isSimulated(sweep.bed) ? [] : [row(`measured ${where}`, observed)]),
  ];
}
