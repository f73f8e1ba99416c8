/**
 * Computes the web console's latency chart and its "last downtime" figure. The input is the probe:
 * call `acknowledge` or `fail` for each write, and `advance` for each point of the chart. Downtime
 * is a gap between two acknowledgements.
 */
import { median, percentile } from "../../harness/check/shared/stats.ts";
import type { Fact } from "../model/fact.ts";
import { formatMs, whole } from "../model/format.ts";
import type { FaultSpan, Span } from "../model/timeline.ts";
import { CHART_SECONDS, type ChartView, type LatencyPoint } from "./view.ts";

export const PROBE_PERIOD_MS = 10;
/** The probe skips periods while it waits for a reply, for at most this long. */
export const PROBE_OVERDUE_MS = 100;
/** The seconds between two points of the chart. */
const POINT = 0.25;
/** A gap is attributed to a fault if it starts within this many seconds of the injection. */
const ATTRIBUTION = 1;
/** Without a fault or a failed write, a gap shorter than this many seconds is only latency. */
const STALL = 0.25;
/** For this many seconds after a fault's outage, shorter gaps are part of its recovery. */
const SETTLING = 10;

/** The time between two consecutive acknowledgements. */
interface Gap extends Span {
  readonly hasFailure: boolean;
  /** The probe's interval when the gap began. */
  readonly resolutionMs: number;
}

interface Downtime {
  readonly gap: Gap;
  readonly cause: FaultSpan | undefined;
  wasBusy?: boolean;
}

export interface Sites {
  /** That of the probe. */
  readonly own: string;
  /** The cluster has found an outage there. */
  readonly isDown: boolean;
  /** The others at which the VM replies. */
  readonly served: readonly string[];
}

const lengthOf = ({ from, to }: Span): number => to - from;

/** Times are seconds. */
export class LatencySeries {
  readonly periodMs: number;
  /** Tells whether the machine was overloaded at a recent time. */
  wasBusyAt: (time: number) => boolean = () => false;
  readonly #noun: string;
  #points: readonly LatencyPoint[] = [];
  #latencies: number[] = [];
  /** Recent gaps are kept because a fault is reported only after it has been injected. */
  #gaps: Gap[] = [];
  #startedAt = 0;
  #acknowledgedAt: number | null = null;
  #hasFailure = false;
  #resolutionMs = 0;
  #lastLatencyMs = 0;
  #downtime: Downtime | null = null;

  /** @param noun what the probe sends */
  constructor(noun = "write", periodMs = PROBE_PERIOD_MS) {
    this.#noun = noun;
    this.periodMs = periodMs;
  }

  /** Call when the probe starts: the time in which nothing was measured is not downtime. */
  restart(now: number): void {
    this.#startedAt = now;
    this.#acknowledgedAt = null;
    this.#latencies = [];
    this.#gaps = [];
  }

  acknowledge(sentAt: number, now: number): void {
    const from = this.#acknowledgedAt;
    const hasFailure = this.#hasFailure;
    const resolutionMs = this.#resolutionMs;
    if (from !== null) this.#gaps.push({ from, to: now, hasFailure, resolutionMs });
    const latencyMs = 1_000 * (now - sentAt);
    const periods = Math.ceil(Math.min(latencyMs, PROBE_OVERDUE_MS) / this.periodMs);
    this.#resolutionMs = Math.max(1, periods) * this.periodMs;
    this.#latencies.push(latencyMs);
    this.#lastLatencyMs = latencyMs;
    this.#acknowledgedAt = now;
    this.#hasFailure = false;
  }

  fail(): void {
    this.#hasFailure = true;
  }

  /**
   * Ends the current point of the chart. `faults` are in the order of their injection.
   * @param recorded the cluster's last incident, which replaces this series' own downtime
   * @param sites for a VM
   */
  advance(
    now: number,
    faults: readonly FaultSpan[],
    recorded?: Fact,
    sites?: Sites,
  ): Pick<ChartView, "points" | "facts"> {
    const latencies = this.#latencies.splice(0);
    // A probe that is slower than the chart keeps its value until the next reply is due.
    const isSparse = this.periodMs > PROBE_OVERDUE_MS && this.#acknowledgedAt !== null;
    const isDue = 1_000 * this.#silence(now) > this.periodMs + this.#lastLatencyMs;
    if (isSparse && latencies.length === 0 && !isDue) latencies.push(this.#lastLatencyMs);
    const writeP50Ms = median(latencies);
    const writeMaxMs = percentile(latencies, 1);
    const kept = this.#points.filter(({ to }) => to > now - CHART_SECONDS);
    this.#points = [...kept, { to: now, writeP50Ms, writeMaxMs }];
    const observed = faults.filter(({ from }) => from >= this.#startedAt);
    for (const gap of this.#gaps) this.#consider(gap, observed);
    this.#gaps = this.#gaps.filter(({ to }) => to > now - 2 * ATTRIBUTION);
    return {
      points: this.#points,
      facts: [
        this.#outageFact(now, sites) ?? recorded ?? this.#downtimeFact(),
        this.#latencyFact(now),
      ],
    };
  }

  /** Adds the points of a time in which no page has called `advance`. */
  catchUp(now: number): void {
    const from = Math.max(this.#points.at(-1)?.to ?? this.#startedAt, now - CHART_SECONDS);
    // Older replies have left the chart.
    if (from === now - CHART_SECONDS) this.#latencies = [];
    for (let to = from + POINT; to < now; to += POINT) this.advance(to, []);
  }

  #consider(gap: Gap, faults: readonly FaultSpan[]): void {
    const last = this.#downtime;
    if (last !== null && gap.to < last.gap.to) return;
    const near = faults.filter(({ from }) => from < gap.to && gap.from < from + ATTRIBUTION);
    // A fault that was injected when the outage had already begun did not cause it.
    const cause = near.findLast(({ from }) => from < gap.from + STALL) ?? near[0];
    const isLatency = !gap.hasFailure && lengthOf(gap) < STALL;
    if (cause === undefined && (gap === last?.gap || isLatency)) return;
    if (last?.cause !== undefined && lengthOf(gap) < lengthOf(last.gap)) {
      const isSameIncident = cause ? cause.from < last.gap.to : gap.from < last.gap.to + SETTLING;
      if (isSameIncident) return;
    }
    this.#downtime = { gap, cause };
  }

  #silence(now: number): number {
    return now - (this.#acknowledgedAt ?? this.#startedAt);
  }

  /** Undefined unless the probe is failing now. */
  #outageFact(now: number, sites: Sites | undefined): Fact | undefined {
    const isSilent = this.#silence(now) > 2 * Math.max(STALL, this.periodMs / 1_000);
    if (!isSilent && sites?.isDown !== true) return undefined;
    const served = sites?.served.map((site) => `the VM replies at site ${site}`) ?? [];
    return {
      label: sites === undefined ? "outage now" : `outage at site ${sites.own}`,
      value: `${this.#silence(now).toFixed(1)} s so far`,
      detail: [`no ${this.#noun} is succeeding`, ...served].join("; "),
      tone: "fail",
    };
  }

  #downtimeFact(): Fact {
    const label = "last downtime";
    if (this.#downtime === null) return { label, value: "none", detail: "while a page was open" };
    const { gap, cause } = this.#downtime;
    const value = formatMs(1_000 * lengthOf(gap));
    const range = `± ${gap.resolutionMs} ms`;
    if (cause !== undefined)
      return { label, value, detail: `longest gap between replies after ${cause.label}, ${range}` };
    this.#downtime.wasBusy ||= this.wasBusyAt(gap.to);
    const load = this.#downtime.wasBusy ? ", while this machine was overloaded" : "";
    const detail = `at ${whole(gap.from)} s with no fault injected${load}, ${range}`;
    return { label, value, detail };
  }

  #latencyFact(now: number): Fact {
    const label = `${this.#noun} latency`;
    const recent = this.#points.filter(({ to }) => to > now - 2);
    const typicalMs = median(recent.flatMap(({ writeP50Ms }) => writeP50Ms ?? []));
    if (typicalMs === null) return { label, value: "no replies", detail: "in the last 2 s" };
    const slowest = Math.max(...recent.map(({ writeMaxMs }) => writeMaxMs ?? 0));
    return {
      label,
      value: formatMs(typicalMs),
      detail: `typical of the last 2 s; slowest ${formatMs(slowest)}`,
    };
  }
}
