/**
 * Consistency: a read with an `@expect` that follows no single write states an invariant, such as
 * `$.drift == 0`. It must hold at rest, after the faults and the wait for queues.
 */
import type { ReadDescription } from "../../record/request-details.ts";
import type { CheckResult } from "../../record/types.ts";
import { isFailure, meets, USUAL_STATUS, unmetBy } from "../requests/showing.ts";

const name = "consistency";
/** These concern the request, and not what it asks for. */
const REFUSALS: readonly unknown[] = [401, 403, 408, 419, 429, 440];

/** Whether the reply shows that the invariant does not hold, and is no mere failure of the read. */
export function breaksInvariant(read: ReadDescription): boolean {
  const { atRest } = read.controls ?? {};
  if (atRest === undefined || meets(atRest)) return false;
  const { status, hasErrors, found = [] } = atRest;
  if (status === null || REFUSALS.includes(status) || (status >= 300 && status < 400)) return false;
  if ((status < 300 && !hasErrors) || found.some((value) => value !== "null")) return true;
  // A listing that fails may have grown too long, which the check `reads` decides.
  return read.by !== "listing" && read.expects?.[0] !== USUAL_STATUS && status < 502;
}

/** Undefined for a read that states no invariant. */
function invariantVerdictOf(read: ReadDescription): CheckResult["verdict"] | undefined {
  const { atRest, newWrite } = read.controls ?? {};
  if (atRest === undefined) return undefined;
  if (meets(atRest)) return "pass";
  const failsBesideWrites = read.by !== "listing" && newWrite && atRest.status && isFailure(atRest);
  return breaksInvariant(read) || failsBesideWrites ? "fail" : "unknown";
}

/** Empty if the file states no invariant. */
export function checkConsistency(reads: readonly ReadDescription[]): readonly CheckResult[] {
  for (const verdict of ["fail", "unknown"] as const) {
    const read = reads.find((it) => invariantVerdictOf(it) === verdict);
    const answer = read?.controls?.atRest;
    if (read === undefined || answer === undefined) continue;
    const rules = unmetBy(answer, read).join(" and ");
    const what = breaksInvariant(read) ? "no longer holds" : "could not be read";
    const why = `the invariant ${rules ? `${rules} ` : ""}of "${read.name}" (${read.at}) ${what}: ${answer.error}`;
    return [{ name, verdict, why }];
  }
  const held = reads
    .filter((read) => invariantVerdictOf(read) === "pass")
    .map(({ name: read, expects = [] }) => {
      const rules = expects.filter((text) => text !== USUAL_STATUS);
      return `${rules.join(" and ")} holds in "${read}"`;
    });
  return held.length === 0 ? [] : [{ name, verdict: "pass", why: held.join("; ") }];
}
