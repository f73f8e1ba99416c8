/** Finds writes of a request file that a read shows more often than a whole write. */
import type { ReadDescription } from "../../record/request-details.ts";
import type { CheckResult } from "../../record/types.ts";
import type { Reading } from "../requests/readings.ts";
import { counted, grouped, quotedNames } from "../shared/wording.ts";
import { notJudged } from "../verdict.ts";
import type { TracedWrite } from "./fates.ts";
import { describeFaultOf, type FaultSpan } from "./interrupted.ts";

const name = "duplicates";
const EXAMPLES = 3;

/** @param reads empty in a record before 0.11.0, which has at most one */
export function checkDuplicates(
  writes: readonly TracedWrite[],
  reads: readonly ReadDescription[],
  faults: readonly FaultSpan[],
): CheckResult {
  const used = reads.filter(({ isLeftOut, by }) => !isLeftOut && by !== "invariant");
  const hasListing =
    used.some(({ by }) => by === "listing") ||
    writes.some(({ attempts }) => attempts[0]?.f === "append");
  const judged = writes.filter(({ readings }) =>
    readings.some(({ copies }) => copies !== undefined),
  );
  if (judged.length === 0)
    return hasListing && !writes.some(({ shownBy }) => shownBy.length > 0)
      ? { name, verdict: "unknown", why: "no write was listed" }
      : notJudged(name, reasonOf(writes, used));
  const kind = judged.every(({ isRetried }) => isRetried) ? "retried write" : "write";
  const total = counted(judged.length, hasListing ? "listed write" : kind);
  const repeated = judged.filter((write) => surplusOf(write).length > 0);
  if (repeated.length === 0) return withoutCopies(writes, judged, total, hasListing);
  const examples = repeated.slice(0, used.length > 1 ? 1 : EXAMPLES).map((write) => {
    const extra = surplusOf(write);
    const where = used.length > 1 ? ` in ${quotedNames(extra.map(({ read }) => read.name))}` : "";
    const when = write.isRetried ? ` (${describeFaultOf(write, faults)})` : "";
    return `id ${write.id} ${extra[0]?.copies} times${where}${when}`;
  });
  const why = `${grouped(repeated.length)} of ${total} stored more than once, e.g. ${examples.join(", ")}`;
  return { name, verdict: "fail", why };
}

function surplusOf({ readings }: TracedWrite): readonly Reading[] {
  return readings.filter(({ showing }) => showing === "more");
}

function withoutCopies(
  writes: readonly TracedWrite[],
  judged: readonly TracedWrite[],
  total: string,
  hasListing: boolean,
): CheckResult {
  for (const { id, readings } of writes) {
    const doubt = readings.find((it) => it.doubt && !it.read.allows?.duplicates)?.doubt;
    if (doubt === undefined) continue;
    return { name, verdict: "unknown", why: `id ${id} may be stored twice: ${doubt}` };
  }
  const retried = judged.filter(({ isRetried }) => isRetried).length;
  const ofThem = retried > 0 && retried < judged.length ? ` (${grouped(retried)} retried)` : "";
  // A read by id may return one object, however many there are.
  const found = hasListing ? "each stored once" : "none shown twice";
  return { name, verdict: "pass", why: `${total}${ofThem}, ${found}` };
}

function reasonOf(writes: readonly TracedWrite[], reads: readonly ReadDescription[]): string {
  const [first] = reads;
  if (first === undefined || !writes.some(({ isRetried }) => isRetried))
    return first?.proof === undefined
      ? "only a read that lists all writes can show duplicates"
      : "only a read by {{id}} or a listing can count the copies of a write";
  if (reads.some(({ by }) => by === "id" || by === "step")) return "no read shows a retried write";
  return `a second copy of a retried write gets another reply: read by {{id}} at ${first.at}`;
}
