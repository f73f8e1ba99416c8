/**
 * Helpers for the tests of `faultline limits`: one runs it in the simulator, one fakes ping output.
 */
import type { Curve, Point, Recovery } from "../../../../../reports/limits/curves.ts";
import type { Sweep } from "../../../../../reports/limits/sweep.ts";
import { commandHere } from "../../../cli/here.ts";

interface Answered extends Pick<Sweep, "assumptions" | "link"> {
  readonly answer: string;
  readonly reasons: readonly string[];
  readonly warnings: readonly string[];
  readonly curves: readonly Curve[];
  readonly needs: string;
  readonly recovery?: Recovery;
  readonly dr?: readonly Point[];
}

/**
 * Runs the command at Level 2 (mirrored disk). Returns its JSON, with the first curve (the results
 * of that level) and that curve's first point (the results at one distance). The disks flush in 1 ms
 * unless the flags describe the hardware.
 * @param more further arguments, which may contain spaces
 */
export function ask(dir: string, flags: string, ...more: string[]) {
  const isDescribed = /--flush|--base-latency|--system/.test([flags, ...more].join(" "));
  return askAsGiven(dir, isDescribed ? flags : `--flush 1ms ${flags}`, ...more);
}

/** The same without a flush time of its own. */
export function askAsGiven(dir: string, flags: string, ...more: string[]) {
  const level = flags.includes("--level") ? "" : "--level 2 ";
  return answerTo(dir, [...`--bed sim ${level}${flags}`.split(" "), ...more]);
}

/** Judges the last sweep in `dir` again, without simulating it. */
export function askAgain(dir: string, ...flags: string[]) {
  return answerTo(dir, ["--from", ".faultline/limits/latest", ...flags]);
}

async function answerTo(dir: string, flags: readonly string[]) {
  const { status, out } = await commandHere(dir, "limits", "--json", ...flags);
  const document = JSON.parse(out) as Answered;
  const [curve] = document.curves;
  return { ...document, status, curve, point: curve?.points[0] };
}

/** The output of Linux's ping. `timeOf` gives each round trip in milliseconds, or null for a loss. */
export function pingFile(
  count: number,
  timeOf: (index: number) => number | null,
  intervalMs = 1_000,
): string {
  const replies = Array.from({ length: count }, (_, index) => {
    const ms = timeOf(index);
    return ms === null
      ? []
      : `64 bytes from 192.0.2.7: icmp_seq=${index + 1} ttl=57 time=${ms} ms\n`;
  }).flat();
  const counts = `${count} packets transmitted, ${replies.length} received`;
  return `${replies.join("")}\n${counts}, 0% packet loss, time ${(count - 1) * intervalMs}ms\n`;
}
