/**
 * Consistency: a read with an `@expect` that follows no single write states an invariant, such as
 * `$.drift == 0`. It must hold at rest, after the faults and the wait for queues.
 */
import type { ReadDescription } from "../../record/request-details.ts";
import type { CheckResult } from "../../record/types.ts";
import { isFailure, isServed, meets, USUAL_STATUS, unmetBy } from "../requests/answers.ts";

const name = "consistency";

/** Whether the reply shows that the invariant does not hold, and is no mere failure of the read. */
export function breaksInvariant({ by, expects, controls }: ReadDescription): boolean {
  const [atRest] = controls.atRest;
  if (atRest === undefined || meets(atRest) || atRest.status === null) return false;
  if (isServed(atRest) || atRest.found?.some(({ value, isBroken }) => isBroken && value !== null))
    return true;
  // Where the status is the invariant, it must not be that of an outage or of an ended login.
  const isOwnStatus = by !== "listing" && expects[0] !== USUAL_STATUS;
  return isOwnStatus && controls.newWrite.length > 0 && atRest.isLoggedOut !== true;
}

/** Undefined for a read that states no invariant. */
function invariantVerdictOf(read: ReadDescription): CheckResult["verdict"] | undefined {
  const [atRest] = read.controls.atRest;
  if (atRest === undefined) return undefined;
  if (meets(atRest)) return "pass";
  // A listing that fails may have grown too long, which the check `reads` decides.
  const takesWrites = read.by !== "listing" && read.controls.newWrite.length > 0;
  const failsBesideWrites = takesWrites && atRest.status !== null && isFailure(atRest);
  return breaksInvariant(read) || failsBesideWrites ? "fail" : "unknown";
}

/** Empty if the file states no invariant. */
export function checkConsistency(reads: readonly ReadDescription[]): readonly CheckResult[] {
  for (const verdict of ["fail", "unknown"] as const) {
    const read = reads.find((it) => invariantVerdictOf(it) === verdict);
    const [answer] = read?.controls.atRest ?? [];
    if (read === undefined || answer === undefined) continue;
    const rules = unmetBy(answer, read).join(" and ");
    const what = breaksInvariant(read) ? "no longer holds" : "could not be read";
    const why = `the invariant ${rules ? `${rules} ` : ""}of "${read.name}" (${read.at}) ${what}: ${answer.error}`;
    return [{ name, verdict, why }];
  }
  const held = reads
    .filter((read) => invariantVerdictOf(read) === "pass")
    .map(({ name: read, expects }) => {
      const rules = expects.filter((text) => text !== USUAL_STATUS);
      return `${rules.join(" and ")} holds in "${read}"`;
    });
  return held.length === 0 ? [] : [{ name, verdict: "pass", why: held.join("; ") }];
}
