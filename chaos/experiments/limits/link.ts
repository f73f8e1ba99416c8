/** `--ping`: the round trip, jitter and loss that reproduce a ping run. */
import { resolve } from "node:path";
import { MIB, readTextSync } from "../../../harness/support/input/text-file.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { badFlag, rangeOf, type SweepFlags } from "./flags.ts";
import { parsePing } from "./ping.ts";

export interface Linked {
  /** With `rtt`, `jitter` and `loss` filled in. The user's own jitter and loss take precedence. */
  readonly flags: SweepFlags;
  readonly cautions: readonly string[];
}

/** Fewer pings without a loss cannot rule out 0.1 %, which is enough to decide a p99. */
const PINGS_WANTED = 3_000;
const SPIKE_MS = 5;

/** @throws UsageError */
export function withLink(flags: SweepFlags, cwd: string): Linked {
  const { ping: link } = flags;
  if (link === undefined) return { flags, cautions: [] };
  if ((rangeOf(flags) ?? flags.points) !== undefined)
    throw badFlag("--ping sets the round trip: leave out the distance", "--ping ping.txt");
  const { sent, received, meanMs, deviationMs, maxMs } = parsePing(read(link, cwd), link);
  // Each direction varies uniformly, and loses packets, independently of the other.
  const jitterMs = deviationMs * Math.sqrt(1.5);
  const lossPercent = 100 * (1 - Math.sqrt(received / sent));
  if (meanMs > 500 || lossPercent > 50) {
    const found = `a round trip of ${meanMs.toFixed(0)} ms and ${received} replies to ${sent} pings`;
    throw badFlag(`${link} shows ${found}, which no cluster can use`, "--ping ping.txt");
  }
  const text = (value: number, unit: string): string => `${Number(value.toFixed(4))}${unit}`;
  const cautions: string[] = [];
  if (received === sent && sent < PINGS_WANTED && flags.loss === undefined) {
    const hidden = Number((100 * (1 - 0.05 ** (1 / sent))).toPrecision(2));
    cautions.push(
      `${link} shows no loss, but ${sent} pings can miss a loss of ${hidden} %. Send ${PINGS_WANTED}, or add --loss.`,
    );
  }
  if (maxMs > meanMs + 2 * jitterMs + SPIKE_MS)
    cautions.push(`${link} has spikes of up to ${maxMs} ms, which the jitter does not reproduce.`);
  const { jitter = text(jitterMs, "ms"), loss = text(lossPercent, "%") } = flags;
  return { flags: { ...flags, rtt: text(meanMs, "ms"), jitter, loss }, cautions };
}

function read(path: string, cwd: string): string {
  try {
    return readTextSync(resolve(cwd, path), { maxBytes: 32 * MIB });
  } catch (error: unknown) {
    throw error instanceof UsageError ? badFlag(error.message, "--ping ping.txt") : error;
  }
}
