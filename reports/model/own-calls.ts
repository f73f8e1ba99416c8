/** Words for the calls that a suite made with its own client. */
import type { OwnCalls } from "../../harness/record/own-calls.ts";
import type { Fact } from "./fact.ts";
import { formatMs, whole } from "./format.ts";

export function ownCallsFact({ ok, failed, unanswered, latencyMs, longestGapMs }: OwnCalls): Fact {
  const open = unanswered === 0 ? "" : `, ${whole(unanswered)} unanswered`;
  const { p50, p99, max } = latencyMs;
  const latency = `p50 ${formatMs(p50)}, p99 ${formatMs(p99)}, max ${formatMs(max)}`;
  const detail = `${whole(ok)} ok, ${whole(failed)} failed${open}; latency ${latency}`;
  const label = "your calls";
  if (longestGapMs === null)
    return { label, value: "none after the fault", detail, tone: "unknown" };
  const least = formatMs(longestGapMs.atLeast);
  const most = formatMs(longestGapMs.atMost);
  const range = least === most ? least : `${least} to ${most}`;
  const value = longestGapMs.atMost === null ? `${least} or more` : range;
  return { label, value, detail: `longest gap; ${detail}` };
}

export function ownCallErrors(calls: OwnCalls | undefined): readonly Fact[] {
  return (calls?.errors ?? []).map(({ message, count }) => ({
    label: "your errors",
    value: `${whole(count)} × ${message}`,
    tone: "unknown",
  }));
}
