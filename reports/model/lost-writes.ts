/** Words for what the read-back of a live cluster has found after one incident. */
import type { Incident, WriteFigures } from "../../harness/record/incidents.ts";
import type { Fact } from "./fact.ts";
import { counted, whole } from "./format.ts";

const LIST = new Intl.ListFormat("en-GB");

export const LOST_WRITES = "lost writes";
export const NOT_CHECKED = "not checked";

/** The half-done writes have a row of their own once the writes have been read. */
export function writeFacts({ writes }: Pick<Incident, "writes">): readonly [Fact, ...Fact[]] {
  if (writes === undefined)
    return [{ label: LOST_WRITES, value: NOT_CHECKED, detail: "that needs a request file" }];
  const hasHalfDone = writes.state === "checked" || writes.halfDone !== null;
  return [lostFact(writes), ...(hasHalfDone ? [halfDoneFact(writes)] : [])];
}

/** The writes have been read since the last disturbance, or never will be. */
export function isFinal({ state }: WriteFigures): boolean {
  return state === "checked" || state === "not-checked";
}

function lostFact(writes: WriteFigures): Fact {
  const { state, why, lost, isLowerBound, lostIds, acknowledged, reads, unchecked } = writes;
  const label = LOST_WRITES;
  const wait = state === "pending" ? "they are read after the recovery" : "waiting for late writes";
  if (lost === null) {
    const value = isFinal(writes) ? NOT_CHECKED : `${NOT_CHECKED} yet`;
    return { label, value, detail: why ?? wait, tone: "unknown" };
  }
  const gap = unchecked === undefined ? "" : `; not checked: ${LIST.format(unchecked)}`;
  const scope = `of the last ${whole(acknowledged)} acknowledged, in ${LIST.format(reads)}${gap}`;
  if (lost === 0) return { label, value: "0", detail: scope, tone: "pass" };
  const example = `e.g. id ${lostIds[0]}`;
  if (!isFinal(writes)) {
    const detail = [scope, example, wait].join("; ");
    return { label, value: `${whole(lost)} so far`, detail, tone: "fail" };
  }
  const value = `${isLowerBound === true ? "at least " : ""}${whole(lost)}`;
  return { label, value, detail: [scope, example, why ?? []].flat().join("; "), tone: "fail" };
}

function halfDoneFact(writes: WriteFigures): Fact {
  const { halfDone, interrupted } = writes;
  const label = "half-done writes";
  if (halfDone === null) return { label, value: NOT_CHECKED, detail: "the reads cannot tell" };
  const value = `${whole(halfDone)}${isFinal(writes) ? "" : " so far"}`;
  const detail = `of ${counted(interrupted, "unacknowledged write")}`;
  return { label, value, detail, tone: halfDone === 0 ? "pass" : "fail" };
}
