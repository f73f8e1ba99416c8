/** Checks a set that clients only add to: its last read holds exactly what may have been added. */
import type { Checker } from "../checker.ts";
import type { AnyOperation } from "../shared/operations.ts";
import { changedType, membersOf, textOf } from "../shared/values.ts";
import { counted, grouped } from "../shared/wording.ts";

const EXAMPLES = 5;

/** Checks `add` operations, whose value is an element, against the last `read` of all elements. */
export const setChecker: Checker = {
  name: "set",
  summary: "the last read has every acknowledged element, and none that was not added",
  check({ operations }) {
    const reads = operations.filter(({ f, end }) => f === "read" && end.kind === "ok");
    const read = reads.at(-1);
    if (read?.end.kind !== "ok") return { verdict: "unknown", why: "the set was never read" };
    const { at, value: result } = read.end;
    const elements = membersOf(result ?? []);
    if (elements === null) return { verdict: "unknown", why: "the last read is not a list" };
    const present = new Set(elements.map(textOf));
    const adds = operations.filter(({ f }) => f === "add");
    const added = (is: (add: AnyOperation) => boolean): Set<string> =>
      new Set(adds.filter(is).map(({ value }) => textOf(value)));
    const required = added(({ end }) => end.kind === "ok" && end.at < read.invokedAt);
    const possible = added(({ end, invokedAt }) => end.kind !== "fail" && invokedAt <= at);
    const lost = [...required].filter((element) => !present.has(element));
    const unexpected = [...present].filter((element) => !possible.has(element));
    const missing = `of ${grouped(required.size)} acknowledged elements missing from the last read`;
    const surplus = "in the last read whose add failed or was never sent";
    const problems = [...problem(lost, missing), ...problem(unexpected, surplus)];
    if (problems.length > 0) {
      return { verdict: "fail", why: problems.join("; ") + changedType([...possible], unexpected) };
    }
    if (required.size === 0) {
      return { verdict: "unknown", why: "no add was acknowledged before the last read" };
    }
    const later = adds.filter(({ end }) => end.kind === "ok" && end.at >= read.invokedAt);
    const unchecked = [
      ...(reads.length > 1 ? [counted(reads.length - 1, "earlier read")] : []),
      ...(later.length > 0 ? [counted(later.length, "later add")] : []),
    ];
    const note = unchecked.length === 0 ? "" : ` (not checked: ${unchecked.join(", ")})`;
    const why = `the last read has all of ${counted(required.size, "acknowledged element")}${note}`;
    return { verdict: "pass", why };
  },
};

function problem(elements: readonly string[], what: string): readonly string[] {
  if (elements.length === 0) return [];
  const more = elements.length > EXAMPLES ? ", …" : "";
  return [`${grouped(elements.length)} ${what}: ${elements.slice(0, EXAMPLES).join(", ")}${more}`];
}
