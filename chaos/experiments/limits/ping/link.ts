/** Turns the file of `--ping` into a round trip, jitter and loss. */
import { resolve } from "node:path";
import { mean, quantileSorted, standardDeviation } from "simple-statistics";
import { MIB, readTextSync } from "../../../../harness/support/input/text-file.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";
import { badFlag, rangeOf, type SweepFlags } from "../flags.ts";
import { type PingRun, parsePing, type Summary } from "./output.ts";

export interface Linked {
  /** With `rtt`, `jitter` and `loss` filled in. The user's own jitter and loss take precedence. */
  readonly flags: SweepFlags;
  /** What the file says, in words. */
  readonly understood?: string;
  readonly cautions: readonly string[];
}

/** Fewer pings without a loss cannot rule out 0.1 %, which is enough to decide a p99. */
const PINGS_WANTED = 3_000;
/** A single reply that is this late changes no decision. */
const HARMLESS_MS = 5;
/** A run of lost pings is an outage if even loss would cause it this rarely. */
const CHANCE = 0.01;
const EXAMPLE = "--ping ping.txt";
const ADVICE = `${EXAMPLE}\nAt one site, run: ping -c ${PINGS_WANTED} <other site> > ping.txt (on Windows, -n)`;

const rounded = (value: number): number => Number(value.toPrecision(3));
const exact = (value: number, unit: string): string => `${Number(value.toFixed(4))}${unit}`;
/** Of a share of round trips. Each direction is taken to act independently of the other. */
const percentEachWay = (share: number): number => 100 * (1 - Math.sqrt(1 - share));

/** @throws UsageError */
export function withLink(flags: SweepFlags, cwd: string): Linked {
  const { ping: file } = flags;
  if (file === undefined) return { flags, cautions: [] };
  if ((rangeOf(flags) ?? flags.points) !== undefined)
    throw badFlag("--ping sets the round trip: leave out the distance", EXAMPLE);
  const run = parsePing(read(file, cwd), (why) => {
    throw badFlag(`${file} ${why}`, ADVICE);
  });
  const times = distributionOf(run);
  const lossPercent = percentEachWay(1 - run.received / run.sent);
  const understood = `${file}: ${describe(run, times)}`;
  if (times.typicalMs > 500 || lossPercent > 50)
    throw badFlag(`${understood} No cluster can use that link.`, EXAMPLE);
  // A uniform draw in each direction gives the deviation.
  const variation = [
    exact(times.deviationMs * Math.sqrt(1.5), "ms"),
    ...times.tail.map(
      ({ share, fromMs, toMs }) =>
        `${exact(50 * share, "%")} from ${rounded(fromMs)}ms to ${rounded(toMs)}ms`,
    ),
  ];
  const { jitter = variation.join(", "), loss = exact(lossPercent, "%") } = flags;
  const cautions = cautionsOf(run, times, flags).map((caution) => `${file} ${caution}`);
  return {
    flags: { ...flags, rtt: exact(times.typicalMs, "ms"), jitter, loss },
    understood,
    cautions,
  };
}

function describe({ sent, received }: PingRun, times: Distribution): string {
  const { typicalMs, deviationMs, tail, maxMs, isFromSummary } = times;
  const late = tail.reduce((sum, { share }) => sum + share, 0);
  return [
    `${sent} pings, ${sent - received} lost (${rounded(100 * (1 - received / sent))} %). `,
    `The ${isFromSummary ? "usual" : "median"} round trip is ${rounded(typicalMs)} ms `,
    `± ${Number(deviationMs.toFixed(2))}, and the longest ${maxMs} ms.`,
    late === 0
      ? ""
      : ` ${isFromSummary ? "Up to " : ""}${rounded(100 * late)} % of the replies are late.`,
  ].join("");
}

function cautionsOf(run: PingRun, times: Distribution, flags: SweepFlags): string[] {
  const { sent, received, lostInRow = 0 } = run;
  const { maxMs, tail, isFromSummary } = times;
  const outliers = maxMs - times.typicalMs > HARMLESS_MS ? times.outliers : 0;
  const cautions: string[] = [];
  if (lostInRow > 1 && sent * (1 - received / sent) ** lostInRow < CHANCE) {
    cautions.push(
      `has an outage: ${lostInRow} pings in a row were lost. The answer assumes that loss is spread evenly, and does not hold during an outage, which can split the sites.`,
    );
  }
  if (received === sent && sent < PINGS_WANTED && flags.loss === undefined) {
    const hidden = Number((100 * (1 - 0.05 ** (1 / sent))).toPrecision(2));
    cautions.push(
      `shows no loss, but ${sent} pings can miss a loss of ${hidden} %. Send ${PINGS_WANTED}, or add --loss.`,
    );
  }
  if (flags.jitter !== undefined) return cautions;
  if (outliers > 0) {
    const replies = outliers === 1 ? "a reply of" : `${outliers} replies of up to`;
    cautions.push(
      `has ${replies} ${maxMs} ms, too rare to reproduce. A request that meets such a delay takes that long, and a failure timeout under ${maxMs} ms can cause a failover.`,
    );
  }
  if (isFromSummary && outliers + tail.length > 0)
    cautions.push(
      "is a summary, which cannot tell how many replies were late. Keep every line of ping.",
    );
  return cautions;
}

function read(path: string, cwd: string): string {
  try {
    return readTextSync(resolve(cwd, path), { maxBytes: 32 * MIB });
  } catch (error: unknown) {
    throw error instanceof UsageError ? badFlag(error.message, EXAMPLE) : error;
  }
}

/** Milliseconds. */
interface Distribution {
  readonly typicalMs: number;
  /** The standard deviation of the usual replies. */
  readonly deviationMs: number;
  /** Each is a share of the replies, and the range by which they are late. */
  readonly tail: readonly Readonly<Record<"share" | "fromMs" | "toMs", number>>[];
  /** The slowest replies, which are too few to give a rate. */
  readonly outliers: number;
  readonly maxMs: number;
  /** The file lists no replies, so the tail is an estimate. */
  readonly isFromSummary: boolean;
}

/** Windows prints whole milliseconds. */
const LATE_MIN_MS = 1;
/** Late replies give a rate from this count and share. */
const RATE_MIN = { count: 2, share: 0.001 } as const;
/** Each band of the tail reaches this many times as far as the one before. */
const BAND = 4;

/** Splits the round trips of a ping run into the usual ones and a tail of late ones. */
export function distributionOf({ times, summary, received }: PingRun): Distribution {
  // The summary covers the whole run, even if lines were left out.
  return summary !== null && times.length < received
    ? ofSummary(summary, received)
    : ofTimes(times);
}

function ofTimes(times: readonly number[]): Distribution {
  const sorted = times.toSorted((left, right) => left - right);
  const typicalMs = quantileSorted(sorted, 0.5);
  // A delay has a floor, so the faster half shows the usual spread whatever the tail is.
  const lateMs = Math.max(LATE_MIN_MS, 2 * (typicalMs - quantileSorted(sorted, 0.05)));
  const late = sorted.map((ms) => ms - typicalMs).filter((ms) => ms > lateMs);
  const least = Math.max(RATE_MIN.count, Math.ceil(RATE_MIN.share * sorted.length));
  const bandOf = (ms: number): number => Math.floor(Math.log(ms / lateMs) / Math.log(BAND));
  // The farthest band that enough replies reach. Later ones count as if they were in it.
  const farthest = late.length < least ? -1 : bandOf(late.at(-least) ?? lateMs);
  const tail = Array.from({ length: farthest + 1 }, (_, band) =>
    late.filter((ms) => Math.min(farthest, bandOf(ms)) === band),
  ).filter(({ length }) => length > 0);
  const reachMs = lateMs * BAND ** (farthest + 1);
  return {
    typicalMs,
    deviationMs: standardDeviation(sorted.slice(0, sorted.length - late.length)),
    tail: tail.map((band) => ({
      share: band.length / sorted.length,
      ...evenRangeOf(band.map((ms) => Math.min(ms, reachMs))),
    })),
    outliers: late.filter((ms) => bandOf(ms) > farthest).length,
    maxMs: sorted.at(-1) ?? 0,
    isFromSummary: false,
  };
}

/** The range of an even spread with the same mean, and about the same deviation. */
function evenRangeOf(sorted: number[]): Record<"fromMs" | "toMs", number> {
  const [middle, first = 0, last = 0] = [mean(sorted), sorted[0], sorted.at(-1)];
  const half = Math.min(Math.sqrt(3) * standardDeviation(sorted), middle - first, last - middle);
  return { fromMs: middle - half, toMs: middle + half };
}

function ofSummary({ min, mean: all, max, deviation }: Summary, count: number): Distribution {
  // The slowest reply is known exactly, so the others' mean and variance follow.
  const others = Math.max(1, count - 1);
  const rest = Math.max(min, all - (max - all) / others);
  const above = rest - min;
  const known = { maxMs: max, isFromSummary: true, tail: [] };
  // Without a deviation, the usual replies are taken to be spread evenly.
  const evenMs = (max - min) / Math.sqrt(12);
  if (max - rest <= Math.max(LATE_MIN_MS, 3 * above))
    return { ...known, typicalMs: all, deviationMs: deviation ?? evenMs, outliers: 0 };
  const squares = deviation === undefined ? null : deviation ** 2 - (max - all) ** 2 / others;
  const variance = squares === null ? above ** 2 / 3 : Math.max(0, (count * squares) / others);
  if (Math.sqrt(variance) <= Math.max(above, LATE_MIN_MS / 2))
    return { ...known, typicalMs: rest, deviationMs: Math.sqrt(variance), outliers: 1 };
  // Many tails fit a summary. This takes the most frequent one: all other replies are fastest.
  const meanMs = Math.min(max - min, (0.75 * (variance + above ** 2)) / above);
  const tail = [{ share: above / meanMs, fromMs: 0, toMs: 2 * meanMs }];
  const outliers = Number(max > min + 2 * meanMs);
  return { ...known, typicalMs: min, deviationMs: 0, tail, outliers };
}
