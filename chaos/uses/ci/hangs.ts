/** Says what a tap file is waiting for, from its log (chaos/run/suite/test-log.ts). */
import { isDeepStrictEqual } from "node:util";
import { shortPath } from "../../../harness/support/command-line.ts";
import { counted } from "../../../reports/model/format.ts";
import type { OpenCall, TestChange, TestLogLine } from "../../run/suite/test-log.ts";

const SITES_MAX = 5;

export interface Wait {
  /** Of the innermost test that has not ended. Empty: the file's own code. */
  readonly titles: readonly string[];
  /** A sentence for each line of code with open calls, the longest wait first. */
  readonly calls: readonly string[];
}

/** The file's tests that have not ended, each with the calls that were open at its timeout, or now. */
export function waitsIn(log: readonly TestLogLine[], file: string, cwd: string): readonly Wait[] {
  const lines = log.filter((line) => line.file === file);
  const keyOf = ({ titles }: TestChange): string => JSON.stringify(titles);
  const ended = new Set(lines.flatMap((line) => (line.kind === "ended" ? keyOf(line) : [])));
  const open = lines.flatMap((line) =>
    line.kind === "started" && !ended.has(keyOf(line)) ? line : [],
  );
  const innermost = open.filter(
    (test) => !open.some((other) => other !== test && isWithin(other, test)),
  );
  return innermost.map((test) => {
    const from = lines.indexOf(test);
    const timeout = lines.findIndex(
      (line, index) => index > from && line.kind === "timeout" && isWithin(test, line),
    );
    const calls = openCallsIn(lines.slice(from, timeout === -1 ? undefined : timeout));
    return { titles: test.titles, calls: calls.map((call) => describe(call, cwd)) };
  });
}

function isWithin(inner: TestChange, outer: TestChange): boolean {
  return isDeepStrictEqual(inner.titles.slice(0, outer.titles.length), outer.titles);
}

function openCallsIn(lines: readonly TestLogLine[]): readonly OpenCall[] {
  const latest = new Map<string, readonly OpenCall[]>();
  for (const line of lines) if (line.kind === "calls") latest.set(line.folder, line.calls);
  return [...latest.values()]
    .flat()
    .sort((left, right) => right.longestMs - left.longestMs)
    .slice(0, SITES_MAX);
}

function describe({ method, site, count, longestMs }: OpenCall, cwd: string): string {
  const place = site === "" ? "" : ` at ${shortPath(site, cwd)}`;
  const time = `${count === 1 ? "" : "up to "}${(longestMs / 1_000).toFixed(1)} s`;
  return `${counted(count, "call")} of ${method}()${place}, open for ${time}`;
}
