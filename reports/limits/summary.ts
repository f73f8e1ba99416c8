/**
 * Builds the summary of a `faultline limits` report for a single distance. Its entries are
 * throughput, bandwidth, disks and time to resync, where the load gives them.
 */

import { isSimulated } from "../../harness/record/beds.ts";
import type { Fact } from "../model/fact.ts";
import type { Concurrency, Curve, Findings, Point } from "./curves.ts";
import { describeSpan, endsOf } from "./flush-range.ts";
import { describeBoot } from "./site-loss-table.ts";
import { askedRtt, bedSourceOf, type Sweep, sampleSourceOf, subjectOf } from "./sweep.ts";
import { amountOf } from "./table.ts";
import { describeBitRate, describeBytes, describeTime } from "./units.ts";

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

/** The answers beside the main one, each only if the question gives it. Empty for a range. */
export function summaryFactsOf(findings: Findings): readonly Fact[] {
  const { sweep } = findings;
  const asked = askedOf(findings);
  if (asked.length === 0) return [];
  return [
    ...throughputFactsOf(findings),
    ...capacityFactsOf(asked, sweep),
    ...disksOf(sweep),
    ...failoverFactsOf(sweep),
    ...loadAnswersOf(findings),
  ];
}

/** For a short answer: the figures that the user's flags ask about, and the site loss. */
export function sideAnswersOf(findings: Findings): readonly Fact[] {
  const { sweep } = findings;
  const asked = askedOf(findings);
  const lost = asked.filter(({ point }) => point.downtimeMs !== null);
  const writes = eachLevel(lost, sweep, ({ point }) => String(point.lostWrites ?? "not checked"));
  const siteLoss = {
    label: "Site loss",
    value: `down for ${eachLevel(lost, sweep, ({ point }) => describeTime(point.downtimeMs ?? 0))}`,
    detail: `(${bedSourceOf(sweep)}${describeBoot(sweep)}); writes lost: ${writes}.`,
  };
  const isSized = sweep.basis?.load?.isSizeAssumed !== true || Boolean(sweep.wan?.bytesPerSecond);
  return [
    ...throughputFactsOf(findings),
    ...capacityFactsOf(asked, sweep, isSized),
    ...(lost.length > 0 ? [siteLoss] : []),
    ...failoverFactsOf(sweep),
  ];
}

function failoverFactsOf({ application, measurements: [first] }: Sweep): readonly Fact[] {
  if (application === undefined || first === undefined) return [];
  const detail = "in the crash of the active host.";
  return [{ label: "Writes lost", value: String(first.lostWrites ?? "not checked"), detail }];
}

/** Clients without a rate send as much as the link lets them, so their bytes cannot size it. */
function capacityFactsOf(asked: readonly Asked[], sweep: Sweep, isWanted = true): readonly Fact[] {
  if (asked.length === 0) return [];
  const hasRate = asked.some(
    ({ curve, point }) =>
      curve.linkUse && (point.openLoop ?? point.recorded ?? sweep.basis?.load?.rate),
  );
  const hasLimit = asked.some(({ curve }) => (curve.linkUse?.link ?? null) !== null);
  const unchecked = { label: "Bandwidth", value: "not checked", detail: "Add --rate or --load." };
  return [
    ...(hasRate && isWanted ? [{ label: "Bandwidth", ...bandwidthOf(asked, sweep) }] : []),
    ...(hasLimit && !hasRate ? [unchecked] : []),
    ...(sweep.dataBytes === undefined
      ? []
      : [{ label: "Time to resync", ...resyncOf(asked, sweep) }]),
  ];
}

/** A figure of each level, as a span where it depends on an unknown flush time. */
function spans(
  { curves, sweep }: Pick<Findings, "curves" | "sweep">,
  figureOf: (end: Curve) => number | null | undefined,
  show: (value: number) => string,
): string {
  const figuresOf = (curve: Curve): number[] => endsOf(curve).flatMap((end) => figureOf(end) ?? []);
  const known = curves.flatMap((curve) => (figuresOf(curve).length > 0 ? { curve } : []));
  return eachLevel(known, sweep, ({ curve }) => describeSpan(figuresOf(curve), show));
}

function throughputFactsOf(findings: Findings): readonly Fact[] {
  const { curves, sweep } = findings;
  const [rate] = curves.flatMap(({ throughput }) => throughput ?? []);
  if (rate === undefined) return [];
  const amount = (value: number): string => amountOf(value, rate);
  const near = spans(findings, ({ throughput }) => throughput?.withoutDistance, amount);
  const time = spans(findings, ({ throughput }) => throughput?.requestMs, describeTime);
  const isInTable = curves.every(({ cost }) => cost?.clients !== undefined);
  const waits = isInTable
    ? ""
    : ` On average these clients wait ${time}; the latency objective is for ${sweep.basis?.load?.rate === undefined ? "one client" : "--rate"}.`;
  const value = spans(findings, ({ throughput }) => throughput?.value, amount);
  const when = curves.some(({ afterFailover }) => afterFailover) ? ", before a failover" : "";
  const detail = `(${sampleSourceOf(sweep)}${when}). Without distance: ${near}.${waits}`;
  return [{ label: "Throughput", value, detail }];
}

/** The requests in flight at `--rate`, and the ceiling of one row. */
function loadAnswersOf(findings: Findings): readonly Fact[] {
  const { sweep } = findings;
  const count = (value: number): string =>
    value < 10 ? String(Number(value.toPrecision(2))) : value.toFixed(0);
  const of = (name: Exclude<keyof Concurrency, "spread">, show = count): string =>
    spans(findings, ({ concurrency }) => concurrency?.[name], show);
  // Clients that never pause are all in flight.
  const hasRate = sweep.measurements.some((point) => (point.model ?? point).openLoop);
  const near = `(${sampleSourceOf(sweep)} mean). Without distance: ${of("inFlightWithoutDistance")}.`;
  const hotRow = of("hotRowPerSecond", (rate) => `${count(rate)}/s`);
  const facts = [
    { label: "Requests in flight", value: hasRate ? of("inFlight") : "", detail: near },
    { label: "One hot row", value: hotRow, detail: "(its most updates, estimated)." },
  ];
  return facts.filter(({ value }) => value !== "");
}

type Text = Pick<Fact, "value" | "detail">;

/** One figure if the levels have the same, and otherwise each with its level. */
function eachLevel<Level extends Pick<Asked, "curve">>(
  levels: readonly Level[],
  sweep: Sweep,
  figureOf: (level: Level) => string,
): string {
  const [only = "", other] = new Set(levels.map(figureOf));
  if (other === undefined) return only;
  return levels.map((own) => `${figureOf(own)} at ${subjectOf(own.curve.level, sweep)}`).join(", ");
}

function bandwidthOf(asked: readonly Asked[], sweep: Sweep): Text {
  const counted = asked.filter(({ curve }) => curve.linkUse);
  const [first] = counted;
  if (first?.curve.linkUse === undefined) return { value: "not measured", detail: "" };
  const { link, share } = first.curve.linkUse;
  const rateOf = (use: { readonly needed: number } | undefined): string =>
    use === undefined ? "not measured" : describeBitRate(use.needed);
  const value = eachLevel(counted, sweep, ({ curve }) => rateOf(curve.linkUse));
  const load = sweep.basis?.load;
  const hasBoth =
    first.point.isLightened !== true &&
    sweep.basis?.source === "simulated" &&
    !isSimulated(sweep.bed) &&
    first.point.bandwidth;
  const real = hasBoth
    ? ` (simulated; measured here: ${eachLevel(counted, sweep, ({ point }) => rateOf(point.bandwidth))})`
    : ` (${sampleSourceOf(sweep)})`;
  const by = counted.length < asked.length ? ` at ${subjectOf(first.curve.level, sweep)}` : "";
  const needed =
    load?.bytes === undefined
      ? `needed${by}${describeBytesCounted(sweep)}${real}`
      : "needed by a mirror at the load's peak";
  if (sweep.sites !== undefined)
    return { value, detail: `${needed}. Compare it with the bulk rate.` };
  if (link === null) return { value, detail: `${needed}.` };
  const has = `${needed}; the link has ${describeBitRate(link)}`;
  if (share === null) return { value, detail: `${has}.` };
  if (load?.isSizeAssumed === true && share < 1)
    return { value, detail: `${has}. Give --value-bytes or --load to check it.` };
  const shares = eachLevel(
    counted,
    sweep,
    ({ curve }) => `${(100 * (curve.linkUse?.share ?? 0)).toFixed(0)} %`,
  );
  return { value, detail: `${has} (${shares} used).` };
}

function describeBytesCounted({ isDatabase, basis }: Sweep): string {
  const size =
    basis?.load?.isSizeAssumed === true
      ? ` at an assumed ${basis.load.valueBytes} bytes a write`
      : "";
  const log = ` for the log only, which is mirrored in whole disk blocks${size && ","}`;
  return (isDatabase === true ? log : "") + size;
}

/** Empty for assumed disks, which the assumptions name. */
function disksOf({ flushes, basis, sites: surveyed }: Sweep): readonly Fact[] {
  if (flushes === undefined || basis?.load?.isBytesOnly === true) return [];
  const join = (times: readonly number[]): string =>
    [...new Set(times.map(describeTime))].join(", ");
  const medians = join(flushes.map(({ p50Ms }) => p50Ms));
  const sites = medians.includes(",") ? "at site a and site b" : "at both sites";
  const tails = join(flushes.map(({ p99Ms }) => p99Ms));
  const time = tails === medians ? `flush time ${sites}` : `median flush ${sites}, p99 ${tails}`;
  const isSlow = flushes.some(({ p99Ms }) => p99Ms >= ETCD_FLUSH_MS);
  const advice = isSlow ? ` etcd asks for a p99 under ${ETCD_FLUSH_MS} ms.` : "";
  const detail = `${time}, ${surveyed === undefined ? "stated" : "measured"}; the latency includes it.${advice}`;
  return [{ label: "Disks", value: medians, detail }];
}

function resyncOf(asked: readonly Asked[], sweep: Sweep): Text {
  // Every resync runs at Level 2, so the levels share one.
  const times = asked.find(({ curve }) => curve.resync)?.curve.resync;
  if (
    times?.bytesPerSecond === 0 ||
    (!times && asked.some(({ curve }) => curve.answers?.resync === "no"))
  )
    return { value: "no end", detail: "The load leaves no room for a resync." };
  if (times === undefined) return { value: "not measured", detail: "" };
  const { resyncNeeds, linkUse } = asked[0]?.curve ?? {};
  const isUnlimited = (linkUse?.link ?? null) === null && sweep.sites === undefined;
  const needs =
    resyncNeeds === undefined
      ? ""
      : `; the objective needs ${describeBitRate(resyncNeeds)} to spare`;
  const caution = isUnlimited ? ` That is on a link without a limit (--bandwidth)${needs}.` : "";
  const { catchUpMs } = times;
  const curves = asked.flatMap(({ curve }) => (curve.resync ? curve : [])).slice(0, 1);
  const timed = { curves, sweep };
  const rate = spans(timed, ({ resync }) => resync?.bytesPerSecond, describeBytes);
  const catchUp =
    catchUpMs === null
      ? ""
      : `, and ${spans(timed, ({ resync }) => resync?.catchUpMs, describeTime)} to catch up after an hour's outage`;
  return {
    value: spans(timed, ({ resync }) => resync?.firstCopyMs, describeTime),
    detail: `estimated for ${describeBytes(sweep.dataBytes ?? 0)} at a ${sampleSourceOf(sweep)} ${rate}/s${catchUp}.${caution}`,
  };
}
