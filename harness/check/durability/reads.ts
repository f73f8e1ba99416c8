/**
 * Reports an application that takes writes after the faults, but no longer serves a read of its
 * request file. Downtime is measured with writes, and durability cannot tell whether writes behind
 * a failing read are lost, so neither fails such a run.
 */
import type { ReadDescription } from "../../record/request-details.ts";
import type { CheckResult, RunEvent } from "../../record/types.ts";
import { isFailure } from "../requests/answers.ts";
import { errorOf, isUnanswered } from "../requests/readings.ts";
import { counted } from "../shared/wording.ts";
import type { TracedWrite } from "../writes/writes.ts";
import { faultSpansOf } from "./interrupted.ts";

const name = "reads";

/** Empty unless a read kept failing. The durability check accounts for reads that work. */
export function checkReads(
  reads: readonly ReadDescription[],
  writes: readonly TracedWrite[],
  events: readonly RunEvent[],
): readonly CheckResult[] {
  const results = reads.flatMap((read) => checkRead(read, writes, events, reads.length > 1));
  const worst = results.find(({ verdict }) => verdict === "fail") ?? results[0];
  return worst === undefined ? [] : [worst];
}

function checkRead(
  read: ReadDescription,
  writes: readonly TracedWrite[],
  events: readonly RunEvent[],
  isNamed: boolean,
): readonly CheckResult[] {
  const { failedBetween, onCopy } = read.notes;
  // If writes fail too, the probe has measured the outage.
  if (read.controls.newWrite.length === 0) return [];
  const failed = writes
    .filter(({ isAcknowledged }) => isAcknowledged)
    .flatMap(({ readings }) => readings.filter((it) => it.read === read && isUnanswered(it)))
    .filter(({ answer, doubt }) => isFailure(answer) && doubt === undefined);
  if (failed[0] === undefined) return [];
  const which = `${isNamed ? `${read.name}: ` : ""}writes succeed, but the read of ${counted(failed.length, "acknowledged write")}`;
  const seen = `${which} still fails after the wait (--workload-option drainMs): ${JSON.stringify(errorOf(failed[0]))}`;
  if (read.by !== "listing")
    return [{ name, verdict: "fail", why: `${seen}. It worked before the faults` }];
  if (failedBetween !== undefined) return [ofWatchedListing(seen, failedBetween, events)];
  if (onCopy !== undefined && "entries" in onCopy)
    return [
      { name, verdict: "fail", why: `${seen}. It works on a fresh copy with as many writes` },
    ];
  const why = `${seen}. The listing may have grown too long (${onCopy?.error}). Read by id to decide`;
  return [{ name, verdict: "unknown", why }];
}

/** A listing that the load has made too long stops working at some write, and not at a fault. */
function ofWatchedListing(
  seen: string,
  [workedAt, failedAt]: readonly [number, number],
  events: readonly RunEvent[],
): CheckResult {
  const spans = faultSpansOf(events);
  const index = spans.findIndex(({ from, to }) => workedAt <= to && from <= failedAt);
  if (index >= 0)
    return { name, verdict: "fail", why: `${seen}. It worked until fault ${index + 1}` };
  const when = spans.some(({ from }) => from <= failedAt)
    ? "It still worked after a fault"
    : "It began to fail before any fault";
  const why = `${seen}. ${when}, and may have grown too long. Read by id to decide`;
  return { name, verdict: "unknown", why };
}
