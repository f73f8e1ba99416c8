/** Puts a recovery site's lag under the load, and the answer for `rpo`, into words. */

import type { Fact } from "../model/fact.ts";
import { describeAtMost } from "./answer.ts";
import type { Decision, Findings, Lag, LinkAlone, Recovery } from "./curves.ts";
import { describeGaps } from "./load.ts";
import type { Sweep } from "./sweep.ts";
import { describeBitRate, describeBytes, describeBytesAtMost, describeLatency } from "./units.ts";

/** Two bandwidths of three digits can differ by this ratio through rounding alone. */
const ROUNDING = 1.011;

function describeLag({ worstMs, isOpenEnded }: Lag): string {
  if (worstMs === null) return "keeps growing";
  return describeLatency(worstMs) + (isOpenEnded === true ? " or more" : "");
}

/** The description of a recording already has its mean. */
function describeUse({ needed, capacity, limitedBy }: Lag, { recording }: Sweep): string {
  const limits = {
    bandwidth: "link has",
    loss: "packet loss allows",
    window: "copy's window allows",
  };
  const limit = `${limits[limitedBy]} ${describeBitRate(capacity)}.`;
  return recording?.source === undefined
    ? `The copy needs ${describeBitRate(needed)} on average, and the ${limit}`
    : `The ${limit}`;
}

/** Empty for a no, which the upper bound cannot change. */
function describeCeiling({ answer, doubt, estimate }: Decision): string {
  if (answer === "no" || doubt === "rewrites" || estimate === null || !estimate.isBounded)
    return "";
  const ceiling = describeLatency(estimate.high);
  return ceiling === describeLatency(estimate.value) ? "" : `Its upper bound is ${ceiling}.`;
}

/** Why the recovery site got its answer. The facts have the figures. Empty without an objective. */
export function describeRecovery({ recovery, sweep }: Findings): string {
  if (!recovery?.decision) return "";
  const { objective, answer, why, cause, remedy, holdsUpToRttMs } = recovery.decision;
  if (answer === "undecided") return `"${objective}" is undecided: ${why}. ${remedy}.`;
  const { gapBytes } = recovery;
  const gaps =
    gapBytes === undefined || sweep.recording === undefined
      ? ""
      : ` To miss it, ${describeGaps(sweep.recording, "one")} would have to hide over ${describeBytesAtMost(gapBytes)}.`;
  if (answer === "yes")
    return `"${objective}" is met${sweep.wan?.bytesPerSecond === null ? ", on a link without a limit" : ""}.${gaps}`;
  const reach =
    holdsUpToRttMs === null ? "" : ` It is met up to ${describeAtMost(holdsUpToRttMs, sweep)}.`;
  return `"${objective}" is missed.${reach} Cause: ${cause}. ${remedy}.`;
}

export function recoveryFactsOf({ recovery, sweep }: Findings): readonly Fact[] {
  if (!recovery?.lag) return [];
  const { lag, decision, linkAlone = null } = recovery;
  const { worstMs, worstAt, behindSince, backlogBytes, isOpenEnded } = lag;
  const load = sweep.basis?.load;
  const size =
    load?.isSizeAssumed === true ? `, at an assumed ${load.valueBytes} bytes a write` : "";
  const behind = `The copy is behind from ${behindSince}, by up to ${describeBytes(backlogBytes ?? 0)}.`;
  const ofBacklog = isOpenEnded === true ? behind : `at ${worstAt} (estimated). ${behind}`;
  const when = worstAt === undefined ? `(estimated${size}).` : ofBacklog;
  const details = [
    worstMs === null ? "" : when,
    decision === null ? "" : describeCeiling(decision),
    worstMs === null || decision !== null ? describeUse(lag, sweep) : "",
  ];
  const worst = {
    label: decision === null ? "DR lag" : "Worst lag",
    value: describeLag(lag),
    detail: details.filter(Boolean).join(" "),
  };
  if (decision === null) return [worst];
  const least = { label: "Least bandwidth", ...leastOf(recovery, size) };
  return [worst, least, ...(linkAlone === null ? [] : [linkAloneFactOf(linkAlone, size)])];
}

function leastOf(
  { leastBandwidth, missedBelow = null }: Recovery,
  size: string,
): Pick<Fact, "value" | "detail"> {
  const copy = `for Faultline's copy, with packet headers${size}.`;
  if (missedBelow === null)
    return { value: "none", detail: "Faultline's copy misses the objective on any link." };
  if (leastBandwidth === null)
    return {
      value: `${describeBitRate(missedBelow)} or more`,
      detail: `${copy} Less gets a no, and with these inputs no link gets a yes.`,
    };
  const below =
    ROUNDING * missedBelow < leastBandwidth
      ? ` Under ${describeBitRate(missedBelow)} it gets a no.`
      : "";
  return { value: describeBitRate(leastBandwidth), detail: copy + below };
}

function linkAloneFactOf({ needed, withBursts }: LinkAlone, size: string): Fact {
  const bursts =
    withBursts !== null && withBursts > needed
      ? ` Bursts within the samples could need ${describeBitRate(withBursts)}.`
      : "";
  return {
    label: "Link alone",
    value: describeBitRate(needed) + (withBursts === null ? " or more" : ""),
    detail: `for another product, whose copy applies writes in order${size}.${bursts}`,
  };
}

/** What the estimate of the lag takes for granted. Empty without an objective for it. */
export function describeLagMethod({ recovery, sweep }: Findings): string {
  if (!recovery?.decision || recovery.lag === null) return "";
  if (sweep.recording === undefined)
    return `The lag is the worst in an hour of random arrivals. It counts ${sweep.isDatabase === true ? "the log only, in whole blocks" : "the bytes of a short run"}: record the whole disk for --load.`;
  const { source, gaps, hasUnknownGaps, ranges } = sweep.recording;
  if (hasUnknownGaps === true && recovery.decision.answer === "yes")
    return "This stored sweep does not say what its recording left out, so its yes may be wrong. Ask again with --load.";
  const rewrites =
    (ranges?.logPageBytes ?? 0) > 0 && recovery.decision.answer === "no"
      ? " The no also holds if a log rewrites a page at each flush."
      : "";
  const pace = source === undefined ? "has no bursts" : "is even within a sample";
  const inGaps = (gaps?.length ?? 0) > 0 ? ", and nothing is written in the gaps" : "";
  return `The lag holds if the load ${pace}${inGaps}. It errs high where blocks are written again before they are sent, because every byte counts.${rewrites}`;
}
