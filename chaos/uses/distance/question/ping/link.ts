/**
 * Turns the file of `--ping` into values for `--rtt`, `--jitter` and `--loss`. It also returns what
 * those cannot express: outages, stalls and the worst stretch, which is the sustained period with
 * the most delay and loss.
 */
import { resolve } from "node:path";
import { NO_DELAY } from "../../../../../harness/bed/proxy/link-table.ts";
import type { LinkDelay } from "../../../../../harness/rig/rig.ts";
import { escapeControls } from "../../../../../harness/support/input/escape.ts";
import { MIB, readTextSync } from "../../../../../harness/support/input/text-file.ts";
import { UsageError } from "../../../../../harness/support/usage-error.ts";
import type { LinkHistory } from "../../../../../reports/limits/sweep.ts";
import { badFlag, impairmentOf, rangeOf, type SweepFlags } from "../flags.ts";
import { type Distribution, distributionOf } from "./distribution.ts";
import { parsePing } from "./output.ts";
import type { PingRun } from "./run.ts";
import { timelineOf } from "./timeline.ts";

export interface Linked {
  /** With `rtt`, `jitter` and `loss` filled in. */
  readonly flags: SweepFlags;
  /** What the file says, in words. */
  readonly understood?: string;
  readonly cautions: readonly string[];
  readonly history?: Omit<LinkHistory, "timeoutMs">;
  /** The link in its worst stretch, relative to its usual round trip. */
  readonly stretch?: LinkDelay;
}

/** Fewer pings without a loss cannot rule out 0.1 %, which is enough to decide a p99. */
const PINGS_WANTED = 3_000;
/** A single reply that is this late changes no decision. */
const HARMLESS_MS = 5;
/** The most that `--rtt` and `--loss` take. */
const RTT_MAX_MS = 500;
const LOSS_MAX_PERCENT = 50;
const EXAMPLE = "--ping ping.txt";
const ADVICE = `${EXAMPLE}\nAt one site, run: ping -c ${PINGS_WANTED} <other site> > ping.txt (on Windows, -n)`;

const rounded = (value: number): number => Number(value.toPrecision(3));
const exact = (value: number, unit: string): string => `${Number(value.toFixed(4))}${unit}`;
/** Converts a share of round trips to a percentage for each direction, taken as independent. */
const percentEachWay = (share: number): number => 100 * (1 - Math.sqrt(1 - share));

/** @throws UsageError */
export function withLink(flags: SweepFlags, cwd: string): Linked {
  const { ping: file } = flags;
  if (file === undefined) return { flags, cautions: [] };
  if ((rangeOf(flags) ?? flags.points) !== undefined)
    throw badFlag(
      `--ping sets the round trip: leave out ${rangeOf(flags) === undefined ? "--points" : "the distance"}`,
      EXAMPLE,
    );
  const run = parsePing(read(file, cwd), (why) => {
    throw badFlag(`--ping ${file} ${why}`, ADVICE);
  });
  const times = distributionOf(run);
  const timeline = timelineOf(run);
  const lossShare = 1 - run.received / (run.sent - timeline.lostInOutages);
  const understood = `${file}: ${describe(run, times)}`;
  if (times.typicalMs > RTT_MAX_MS || percentEachWay(lossShare) > LOSS_MAX_PERCENT)
    throw badFlag(`${understood} No cluster can use that link.`, EXAMPLE);
  const cautions = cautionsOf(run, times, flags).map((caution) => `${file} ${caution}`);
  const { spanMs, interruptions, stretch } = timeline;
  const linked = { flags: flagsOf(times, lossShare, flags), understood, cautions };
  const history = { spanMs, interruptions: [...interruptions] };
  const replies = stretch?.pings.filter((ms) => ms !== null) ?? [];
  if (stretch === undefined || replies.length === 0) return { ...linked, history };
  const worst = distributionOf({ times: replies, summary: null, received: replies.length });
  const lost = 1 - replies.length / stretch.pings.length;
  const impairment = impairmentOf(flagsOf(worst, lost, flags)) ?? NO_DELAY;
  // The hosts keep the timeouts of the usual round trip.
  const latencyMs = Math.max(0, worst.typicalMs - times.typicalMs) / 2;
  return {
    ...linked,
    understood: `${understood} Its worst stretch, ${stretch.when}, has a median of ${rounded(worst.typicalMs)} ms and ${rounded(100 * lost)} % lost.`,
    history: { ...history, stretch: { when: stretch.when, rttMs: worst.typicalMs } },
    stretch: { ...impairment, latencyMs },
  };
}

/** The user's own jitter and loss take precedence. */
export function flagsOf(times: Distribution, lossShare: number, flags: SweepFlags): SweepFlags {
  // The jitter is uniform in each direction. The factor gives the round trip the measured
  // deviation.
  const variation = [
    exact(times.deviationMs * Math.sqrt(1.5), "ms"),
    ...times.tail.map(
      ({ share, fromMs, toMs }) =>
        `${exact(50 * share, "%")} from ${rounded(fromMs)}ms to ${rounded(toMs)}ms`,
    ),
  ];
  const lossPercent = Math.min(LOSS_MAX_PERCENT, percentEachWay(lossShare));
  const { jitter = variation.join(", "), loss = exact(lossPercent, "%") } = flags;
  return { ...flags, rtt: exact(times.typicalMs, "ms"), jitter, loss };
}

function describe({ sent, received, lastHop }: PingRun, times: Distribution): string {
  const { typicalMs, deviationMs, tail, maxMs, isFromSummary } = times;
  const late = tail.reduce((sum, { share }) => sum + share, 0);
  return [
    `${sent} pings, ${sent - received} lost (${rounded(100 * (1 - received / sent))} %). `,
    `The ${isFromSummary ? "usual" : "median"} round trip is ${rounded(typicalMs)} ms `,
    `± ${Number(deviationMs.toFixed(2))}, and the longest ${maxMs} ms.`,
    late === 0
      ? ""
      : ` ${isFromSummary ? "Up to " : ""}${rounded(100 * late)} % of the replies are late.`,
    lastHop === undefined ? "" : ` Only the last hop counts: ${escapeControls(lastHop)}.`,
  ].join("");
}

function cautionsOf(run: PingRun, times: Distribution, flags: SweepFlags): string[] {
  const { sent, received, hiddenLosses = 0 } = run;
  const { maxMs } = times;
  const outliers = maxMs - times.typicalMs > HARMLESS_MS ? times.outliers : 0;
  const cautions: string[] = [];
  if (hiddenLosses > 0 && flags.loss === undefined) {
    cautions.push(
      `rounds its loss, which can hide ${hiddenLosses} lost pings of ${sent}. Use ping, or add --loss.`,
    );
  }
  if (received === sent && sent < PINGS_WANTED && flags.loss === undefined) {
    const hidden = Number((100 * (1 - 0.05 ** (1 / sent))).toPrecision(2));
    cautions.push(
      `shows no loss, but ${sent} pings can miss a loss of ${hidden} %. Send ${PINGS_WANTED}, or add --loss.`,
    );
  }
  if (outliers > 0 && flags.jitter === undefined) {
    const replies = outliers === 1 ? "a reply of" : `${outliers} replies of up to`;
    cautions.push(
      `has ${replies} ${maxMs} ms, too rare to reproduce. A request that meets such a delay takes that long.`,
    );
  }
  if (run.pings === null) {
    cautions.push(
      "does not list every ping, so it cannot show an outage or a slow stretch. Keep every line of ping.",
    );
  }
  return [...cautions, ...run.cautions];
}

function read(path: string, cwd: string): string {
  try {
    return readTextSync(resolve(cwd, path), { maxBytes: 32 * MIB });
  } catch (error: unknown) {
    throw error instanceof UsageError ? badFlag(error.message, EXAMPLE) : error;
  }
}
