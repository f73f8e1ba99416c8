/**
 * Finds writes of a request file that are stored twice. A listing shows that for every write. A
 * read by id shows it for the writes that were retried, by comparison with those that were not.
 */
import type { ReadDescription } from "../../record/request-details.ts";
import type { CheckResult } from "../../record/types.ts";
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
  const used = reads.filter(({ isLeftOut }) => !isLeftOut);
  const hasListing =
    used.some(({ by }) => by === "listing") ||
    writes.some(({ attempts }) => attempts[0]?.f === "append");
  const judged = writes.filter(({ copies }) => copies.length > 0);
  if (judged.length === 0)
    return hasListing
      ? { name, verdict: "unknown", why: "no write was listed" }
      : notJudged(name, reasonOf(writes, used));
  const total = counted(judged.length, hasListing ? "listed write" : "retried write");
  const repeated = judged.filter(({ copies }) => copies.some(([, count]) => count > 1));
  if (repeated.length === 0) return withoutCopies(judged, total, hasListing);
  const examples = repeated.slice(0, used.length > 1 ? 1 : EXAMPLES).map((write) => {
    const extra = write.copies.filter(([, count]) => count > 1);
    const where = used.length > 1 ? ` in ${quotedNames(extra.map(([read]) => read))}` : "";
    const when = write.isRetried ? ` (${describeFaultOf(write, faults)})` : "";
    return `id ${write.id} ${extra[0]?.[1]} times${where}${when}`;
  });
  const why = `${grouped(repeated.length)} of ${total} stored more than once, e.g. ${examples.join(", ")}`;
  return { name, verdict: "fail", why };
}

function withoutCopies(
  judged: readonly TracedWrite[],
  total: string,
  hasListing: boolean,
): CheckResult {
  const doubted = judged.find(({ doubtedIn }) => doubtedIn !== undefined);
  if (doubted !== undefined) {
    const why = `"${doubted.doubtedIn}" has id ${doubted.id} twice as often as others, and also that of a write that was sent once. Both may be stored twice; a listing would decide`;
    return { name, verdict: "unknown", why };
  }
  // A read by id may return one object, however many there are.
  const found = hasListing ? "each stored once" : "none shown twice";
  return { name, verdict: "pass", why: `${total}, ${found}` };
}

function reasonOf(writes: readonly TracedWrite[], reads: readonly ReadDescription[]): string {
  const [first] = reads;
  if (first === undefined || !writes.some(({ isRetried }) => isRetried))
    return "only a read that lists all writes can show duplicates";
  if (reads.some(({ by }) => by === "id" || by === "step")) return "no read shows a retried write";
  return `a second copy of a retried write gets another reply: read by {{id}} at ${first.at}`;
}
