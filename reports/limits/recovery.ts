/** Puts a recovery site's lag under the load, and the answer for `rpo`, into words. */

import type { Fact } from "../model/fact.ts";
import { describeAtMost } from "./answer.ts";
import type { Estimate, Findings, Lag } from "./curves.ts";
import { describeBitRate, describeBytes, describeLatency } from "./units.ts";

function describeLag({ worstMs }: Lag): string {
  return worstMs === null ? "keeps growing" : describeLatency(worstMs);
}

function describeUse({ needed, capacity, limitedBy }: Lag): string {
  const limits = {
    bandwidth: "the link has",
    loss: "packet loss allows",
    window: "the copy's window allows",
  };
  return `The copy needs ${describeBitRate(needed)} on average, and ${limits[limitedBy]} ${describeBitRate(capacity)}.`;
}

function describeCeiling({ high, isBounded }: Estimate): string {
  return `At worst it ${isBounded ? `is ${describeLatency(high)}` : "keeps growing"}.`;
}

/** Why the recovery site got its answer. Empty without an objective for it. */
export function describeRecovery({ recovery, sweep }: Findings): string {
  if (!recovery?.decision) return "";
  const { objective, answer, why, cause, remedy, holdsUpToRttMs } = recovery.decision;
  const worstMs = recovery.lag?.worstMs ?? null;
  const lag =
    worstMs === null
      ? "the lag keeps growing"
      : `the worst lag is an estimated ${describeLatency(worstMs)}`;
  if (answer === "undecided") return `"${objective}" is undecided: ${why}. ${remedy}.`;
  if (answer === "yes")
    return `"${objective}" is met: ${lag}${sweep.wan?.bytesPerSecond === null ? ", on a link without a limit" : ""}.`;
  const reach =
    holdsUpToRttMs === null ? "" : ` It is met up to ${describeAtMost(holdsUpToRttMs, sweep)}.`;
  return `"${objective}" is missed: ${lag}.${reach} Cause: ${cause}. ${remedy}.`;
}

export function recoveryFactsOf({ recovery, sweep }: Findings): readonly Fact[] {
  if (!recovery?.lag) return [];
  const { lag, decision, leastBandwidth } = recovery;
  const { worstMs, worstAt, behindSince, backlogBytes } = lag;
  const load = sweep.basis?.load;
  const size =
    load?.isSizeAssumed === true ? `, at an assumed ${load.valueBytes} bytes a write` : "";
  const when =
    worstAt === undefined
      ? `(estimated${size}).`
      : `at ${worstAt}. The copy is behind from ${behindSince}, by up to ${describeBytes(backlogBytes ?? 0)}.`;
  const estimate = decision?.estimate ?? null;
  const details = [
    worstMs === null ? [] : when,
    estimate !== null && estimate.high > estimate.value ? describeCeiling(estimate) : [],
    worstMs === null || decision !== null ? describeUse(lag) : [],
  ];
  const worst = {
    label: decision === null ? "DR lag" : "Worst lag",
    value: describeLag(lag),
    detail: details.flat().join(" "),
  };
  if (decision === null) return [worst];
  const least =
    leastBandwidth === null
      ? { value: "none", detail: "A faster link alone does not meet the objective." }
      : {
          value: describeBitRate(leastBandwidth),
          detail: `meets ${decision.objective}, with packet headers${size}.`,
        };
  return [worst, { label: "Least bandwidth", ...least }];
}

/** What the estimate of the lag takes for granted. Empty without an objective for it. */
export function describeLagMethod({ recovery, sweep }: Findings): string {
  if (!recovery?.decision || recovery.lag === null) return "";
  if (sweep.recording === undefined)
    return `The lag is the worst in an hour of random arrivals. It counts ${sweep.isDatabase === true ? "the log only" : "the bytes of a short run"}: record the whole disk for --load.`;
  const pace =
    sweep.recording.source === undefined ? "has no bursts" : "repeats, and is even within a sample";
  return `The lag holds if the load ${pace}. It errs high where blocks are written again before they are sent, because every byte counts.`;
}
