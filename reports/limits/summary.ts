/**
 * Builds the summary of a `faultline limits` report for a single distance. Its entries are
 * throughput, latency, bandwidth, disks and time to resync, where the load gives them.
 */

import { isSimulated } from "../../harness/record/beds.ts";
import type { Fact } from "../model/fact.ts";
import type { Answer, Curve, Findings, Point, Question } from "./curves.ts";
import { amountOf } from "./direct-answer.ts";
import { nameOf } from "./objective.ts";
import { describeBoot } from "./site-loss-table.ts";
import { askedRtt, bedSourceOf, type Sweep, sampleSourceOf, subjectOf } from "./sweep.ts";
import { describeBitRate, describeBytes, describeTime } from "./units.ts";

export const TONES = { yes: "pass", no: "fail", undecided: "unknown" } as const;
/** The p99 of fdatasync that etcd's hardware guide allows. */
const ETCD_FLUSH_MS = 10;

/** The results of one protection level at the distance that the user asked about. */
interface Asked {
  readonly curve: Curve;
  readonly point: Point;
}

function askedOf({ sweep, curves }: Findings): readonly Asked[] {
  return curves.flatMap((curve) => {
    const point = curve.points.find(({ setRttMs }) => setRttMs === askedRtt(sweep));
    return point === undefined ? [] : { curve, point };
  });
}

/** Empty for a range of distances. */
export function summaryFactsOf(findings: Findings): readonly Fact[] {
  const { sweep } = findings;
  const asked = askedOf(findings);
  if (asked.length === 0) return [];
  const isTimed = sweep.basis?.load?.isBytesOnly !== true;
  return [
    ...throughputFactsOf(asked, findings),
    ...(isTimed ? [fact("Latency", "latency", asked, latencyOf(asked, findings))] : []),
    fact("Bandwidth", "bandwidth", asked, bandwidthOf(asked, sweep)),
    ...(isTimed ? [{ label: "Disks", ...disksOf(sweep) }] : []),
    fact("Time to resync", "resync", asked, resyncOf(asked, sweep)),
  ];
}

/** For a short answer: bandwidth and resync if the user's flags ask about them, and the site loss. */
export function sideAnswersOf(findings: Findings): readonly Fact[] {
  const asked = askedOf(findings);
  const { sweep } = findings;
  const isLoaded = asked.some(
    ({ curve, point }) =>
      curve.linkUse &&
      (point.openLoop ?? point.recorded ?? sweep.basis?.load?.rate ?? curve.linkUse.link),
  );
  const lost = asked.filter(({ point }) => point.downtimeMs !== null);
  const siteLoss = {
    label: "Site loss",
    value: eachLevel(lost, ({ point }) => describeTime(point.downtimeMs ?? 0)),
    detail: `down (${bedSourceOf(findings.sweep)}${describeBoot(findings.sweep)}); writes lost: ${eachLevel(lost, ({ point }) => String(point.lostWrites ?? "not checked"))}.`,
  };
  return [
    ...throughputFactsOf(asked, findings),
    ...loadAnswersOf(findings),
    ...(isLoaded ? [fact("Bandwidth", "bandwidth", asked, bandwidthOf(asked, sweep))] : []),
    ...(asked.length > 0 && sweep.dataBytes !== undefined
      ? [fact("Time to resync", "resync", asked, resyncOf(asked, sweep))]
      : []),
    ...(lost.length > 0 ? [siteLoss] : []),
  ];
}

function throughputFactsOf(asked: readonly Asked[], { curves, sweep }: Findings): readonly Fact[] {
  const rates = curves.flatMap(({ throughput }) => throughput ?? []);
  if (rates.length === 0) return [];
  const lost = eachLevel(
    rates,
    ({ value, withoutDistance }) =>
      `${Math.max(0, 100 * (1 - value / withoutDistance)).toFixed(0)} %`,
  );
  const near = eachLevel(rates, (rate) => amountOf(rate.withoutDistance, rate));
  const time = eachLevel(rates, ({ requestMs }) => describeTime(requestMs));
  const isInTable = curves.every(({ cost }) => cost?.clients !== undefined);
  const waits = isInTable
    ? ""
    : ` These clients wait ${time} on average; the latency objective is for ${sweep.basis?.load?.rate === undefined ? "one client" : "--rate"}.`;
  const value = eachLevel(rates, (rate) => amountOf(rate.value, rate));
  const detail = `is ${lost} below the ${near} without distance (${sampleSourceOf(sweep)}).${waits}`;
  return [fact("Throughput", "throughput", asked, { value, detail })];
}

/** The requests in flight at `--rate`, and the ceiling of one row. */
export function loadAnswersOf({ curves, sweep }: Findings): readonly Fact[] {
  const loads = curves.flatMap(({ concurrency }) => concurrency ?? []);
  const ceilings = loads.flatMap(({ hotRowPerSecond }) => hotRowPerSecond ?? []);

  const count = (value: number): string =>
    value < 10 ? String(Number(value.toPrecision(2))) : value.toFixed(0);
  const source = sampleSourceOf(sweep);

  const facts = [
    {
      label: "In flight",
      // Clients that never pause are all in flight.
      value: sweep.measurements.some((point) => (point.model ?? point).openLoop)
        ? eachLevel(loads, ({ inFlight }) => count(inFlight))
        : "",
      detail: `on average; ${eachLevel(loads, (load) => count(load.inFlightWithoutDistance))} without distance (${source}).`,
    },
    {
      label: "One hot row",
      value: eachLevel(ceilings, count),
      detail: "updates a second at most, under this load (estimated).",
    },
  ];
  return facts.filter(({ value }) => value !== "");
}

type Text = Pick<Fact, "value" | "detail">;

function fact(label: string, question: Question, asked: readonly Asked[], text: Text): Fact {
  const answers = asked.map(({ curve }) => curve.answers?.[question]);
  const order: readonly Answer[] = ["no", "undecided", "yes"];
  const worst = order.find((answer) => answers.includes(answer));
  if (worst === undefined) return { label, ...text };
  const verdict = [...new Set(answers.map((answer) => answer ?? "undecided"))].join(", ");
  return { label: `${label}: ${verdict}`, ...text, tone: TONES[worst] };
}

/** Joins the distinct figures of the levels, in the same order as their answers. */
function eachLevel<Level>(asked: readonly Level[], figureOf: (level: Level) => string): string {
  return [...new Set(asked.map(figureOf))].join(", ");
}

function latencyOf(asked: readonly Asked[], { sweep, objectives }: Findings): Text {
  const metric =
    asked[0]?.curve.cost?.metric ??
    objectives.find((objective) => "percentile" in objective.metric)?.metric;
  if (metric === undefined) return { value: "no objective", detail: "" };
  const name = nameOf(metric);
  const value = eachLevel(asked, ({ curve: { cost }, point }) => {
    if (cost?.isSaturated === true) return "unbounded";
    const estimate = cost && nameOf(cost.metric) === name ? cost.totalMs : point.estimates[name];
    return estimate ? describeTime(estimate.value) : "unknown";
  });
  const levels = asked.map(({ curve }) => subjectOf(curve.level, sweep)).join(", ");
  return { value, detail: `${sweep.basis === undefined ? "" : "estimated "}${name} (${levels}).` };
}

function bandwidthOf(asked: readonly Asked[], sweep: Sweep): Text {
  const [first] = asked;
  if (first?.curve.linkUse === undefined)
    return {
      value: "not measured",
      detail:
        sweep.sites === undefined
          ? "Add --rate and --bandwidth, in bed sim or local."
          : "Add --rate to count what the load needs, and compare it with the bulk rate.",
    };
  const { link, share } = first.curve.linkUse;
  const rateOf = (use: { readonly needed: number } | undefined): string =>
    use === undefined ? "not measured" : describeBitRate(use.needed);
  const value = eachLevel(asked, ({ curve }) => rateOf(curve.linkUse));
  const load = sweep.basis?.load;
  const clients =
    first.curve.throughput?.metric.kind === "throughput"
      ? first.curve.throughput.metric.inFlight
      : 1;
  const hasRate = (first.point.openLoop ?? load?.rate) !== undefined;
  const hasBoth =
    first.point.isLightened !== true &&
    (hasRate || clients === 1) &&
    sweep.basis?.source === "simulated" &&
    !isSimulated(sweep.bed) &&
    first.point.bandwidth;
  const real = hasBoth
    ? ` (simulated; measured here: ${eachLevel(asked, ({ point }) => rateOf(point.bandwidth))})`
    : ` (${sampleSourceOf(sweep)})`;
  const by = hasRate
    ? ""
    : ` by ${clients === 1 ? "one client" : `${clients} clients`} without pauses`;
  const needed =
    load?.bytes === undefined
      ? `needed${by}${describeBytesCounted(sweep)}${real}`
      : "needed by a mirror at the load's peak";
  if (sweep.sites !== undefined)
    return { value, detail: `${needed}. Compare it with the bulk rate.` };
  if (link === null) return { value, detail: `${needed}.` };
  const has = `${needed}; the link has ${describeBitRate(link)}`;
  if (share === null)
    return { value, detail: clients > 1 ? `${has}.` : `${has}. Add --rate to check it.` };
  if (load?.isSizeAssumed === true && share < 1)
    return { value, detail: `${has}. Give --value-bytes or --load to check it.` };
  const shares = eachLevel(
    asked,
    ({ curve }) => `${(100 * (curve.linkUse?.share ?? 0)).toFixed(0)} %`,
  );
  return { value, detail: `${has} (${shares} used).` };
}

function describeBytesCounted({ isDatabase, basis }: Sweep): string {
  const size =
    basis?.load?.isSizeAssumed === true
      ? ` at an assumed ${basis.load.valueBytes} bytes a write`
      : "";
  return (isDatabase === true ? " for the log only" : "") + size;
}

function disksOf({ flushes, bed, basis, sites: surveyed }: Sweep): Text {
  if (flushes === undefined && basis?.stated !== undefined)
    return { value: "yours", detail: "The stated time without distance includes them." };
  if (flushes === undefined) {
    const own = bed === "sim" ? "under 1 ms" : "this machine's";
    const value =
      basis === undefined || basis.source === "measured"
        ? own
        : describeTime(basis.flushMs[0] ?? 0);
    return { value, detail: "flush time, assumed. Give yours with --flush." };
  }
  const join = (times: readonly number[]): string =>
    [...new Set(times.map(describeTime))].join(", ");
  const medians = join(flushes.map(({ p50Ms }) => p50Ms));
  const sites = medians.includes(",") ? "at site a and site b" : "at both sites";
  const tails = join(flushes.map(({ p99Ms }) => p99Ms));
  const time = tails === medians ? `flush time ${sites}` : `median flush ${sites}, p99 ${tails}`;
  const isSlow = flushes.some(({ p99Ms }) => p99Ms >= ETCD_FLUSH_MS);
  const advice = isSlow ? ` etcd asks for a p99 under ${ETCD_FLUSH_MS} ms.` : "";
  return {
    value: medians,
    detail: `${time}, ${surveyed === undefined ? "stated" : "measured"}; the latency includes it.${advice}`,
  };
}

function resyncOf(asked: readonly Asked[], sweep: Sweep): Text {
  // Every resync runs at Level 2, so the levels share one.
  const times = asked.find(({ curve }) => curve.resync)?.curve.resync;
  if (
    times?.bytesPerSecond === 0 ||
    (!times && asked.some(({ curve }) => curve.answers?.resync === "no"))
  )
    return { value: "no end", detail: "The load leaves no room for a resync." };
  if (times === undefined) {
    const detail = sweep.dataBytes === undefined ? "Give the data's size with --data-size." : "";
    return { value: "not measured", detail };
  }
  const { resyncNeeds, linkUse } = asked[0]?.curve ?? {};
  const isUnlimited = (linkUse?.link ?? null) === null && sweep.sites === undefined;
  const needs =
    resyncNeeds === undefined
      ? ""
      : `; the objective needs ${describeBitRate(resyncNeeds)} to spare`;
  const caution = isUnlimited ? ` That is on a link without a limit (--bandwidth)${needs}.` : "";
  const { firstCopyMs, catchUpMs, bytesPerSecond } = times;
  const catchUp =
    catchUpMs === null ? "" : `, and ${describeTime(catchUpMs)} to catch up after an hour's outage`;
  return {
    value: describeTime(firstCopyMs),
    detail: `estimated for ${describeBytes(sweep.dataBytes ?? 0)} at a ${sampleSourceOf(sweep)} ${describeBytes(bytesPerSecond)}/s${catchUp}.${caution}`,
  };
}
