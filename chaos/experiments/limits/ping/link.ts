/** Turns the file of `--ping` into a round trip, jitter and loss. */
import { resolve } from "node:path";
import { MIB, readTextSync } from "../../../../harness/support/input/text-file.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";
import { badFlag, rangeOf, type SweepFlags } from "../flags.ts";
import { type Distribution, distributionOf } from "./distribution.ts";
import { parsePing } from "./output.ts";
import type { PingRun } from "./reports.ts";

export interface Linked {
  /** With `rtt`, `jitter` and `loss` filled in. The user's own jitter and loss take precedence. */
  readonly flags: SweepFlags;
  /** What the file says, in words. */
  readonly understood?: string;
  readonly cautions: readonly string[];
}

/** Fewer pings without a loss cannot rule out 0.1 %, which is enough to decide a p99. */
const PINGS_WANTED = 3_000;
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
  // A uniform draw in each direction gives the deviation, and one from 0 the mean of a band.
  const variation = [
    exact(times.deviationMs * Math.sqrt(1.5), "ms"),
    ...times.tail.map(
      ({ share, meanMs }) => `${exact(50 * share, "%")} up to ${rounded(2 * meanMs)}ms`,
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

function cautionsOf({ sent, received }: PingRun, times: Distribution, flags: SweepFlags): string[] {
  const { outliers, maxMs, tail, isFromSummary } = times;
  const cautions: string[] = [];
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
      `has ${replies} ${maxMs} ms, too rare to reproduce. A request that meets such a delay takes that long, and a shorter failure timeout can cause a failover.`,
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
