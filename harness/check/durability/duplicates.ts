/** Finds writes of a request file that a read shows more often than a whole write. */
import type { CheckResult } from "../../record/types.ts";
import { isServed, keepsEachWrite, mentionsIn } from "../requests/answers.ts";
import type { Comparison } from "../requests/comparison.ts";
import { isDoubled, isThere, namesIn, type Reading } from "../requests/readings.ts";
import { counted, grouped, quotedNames } from "../shared/wording.ts";
import { notJudged } from "../verdict.ts";
import type { TracedWrite, WriteTable } from "../writes/writes.ts";
import { describeFaultOf, type FaultSpan } from "./interrupted.ts";

const name = "duplicates";
const EXAMPLES = 3;

/** How many whole writes a reply amounts to. */
export function copiesIn({ damage }: Reading): number {
  return Math.max(1, ...damage.map(({ copies = 1 }) => copies));
}

/** The second copy of a retried write gets another reply, and so another address. */
function canCount(reading: Reading): boolean {
  const { read, answer } = reading;
  const hasId = isThere(reading) && isServed(answer) && mentionsIn(answer) > 0;
  const isByWrite = read.by !== "reply" && keepsEachWrite(read);
  return isDoubled(reading) || (hasId && isByWrite && !reading.comparison.isUnsteady);
}

export function checkDuplicates(
  writes: readonly TracedWrite[],
  { comparisons, readAt }: Pick<WriteTable, "comparisons" | "readAt">,
  faults: readonly FaultSpan[],
): CheckResult {
  const used = comparisons.filter(({ read }) => keepsEachWrite(read));
  const hasListing = used.some(({ read }) => read.by === "listing" || read.by === "rows");
  const judged = writes.filter(({ readings }) => readings.some(canCount));
  if (judged.length === 0)
    return used.some(({ read }) => read.by === "listing") &&
      !writes.some(({ readings }) => readings.some(isThere))
      ? { name, verdict: "unknown", why: "no write was listed" }
      : notJudged(name, reasonOf(writes, used));
  const kind = judged.every(({ isRetried }) => isRetried) ? "retried write" : "write";
  const total = counted(
    judged.length,
    hasListing
      ? `${used.some(({ read }) => read.by === "rows") ? "stored" : "listed"} write`
      : kind,
  );
  const repeated = judged.filter(({ readings }) => readings.some(isDoubled));
  if (repeated.length === 0) {
    const retried = judged.filter(({ isRetried }) => isRetried).length;
    const ofThem = retried > 0 && retried < judged.length ? ` (${grouped(retried)} retried)` : "";
    // A read by id may return one object, however many there are.
    const found = hasListing ? "each stored once" : "none shown twice";
    return {
      name,
      verdict: "pass",
      why: `${total}${ofThem}, ${found}${describeWatch(readAt, faults)}`,
    };
  }
  const examples = repeated.slice(0, used.length > 1 ? 1 : EXAMPLES).map((write) => {
    const extra = write.readings.filter(isDoubled);
    const where = used.length > 1 ? ` in ${quotedNames(namesIn(extra))}` : "";
    const when = write.isRetried ? ` (${describeFaultOf(write, faults)})` : "";
    const copies = Math.max(...extra.map(copiesIn));
    return `id ${write.id} ${copies > 1 ? `${copies} times` : "with further rows"}${where}${when}`;
  });
  const why = `${grouped(repeated.length)} of ${total} stored more than once, e.g. ${examples.join(", ")}`;
  return { name, verdict: "fail", why };
}

/** For how long after the last fault a copy would have been seen. Undefined if that is not known. */
export function watchedMsOf(
  readAt: number | null,
  faults: readonly FaultSpan[],
): number | undefined {
  const last = faults.at(-1);
  return readAt === null || last === undefined ? undefined : Math.max(0, readAt - last.to) / 1_000;
}

export function describeWatch(readAt: number | null, faults: readonly FaultSpan[]): string {
  const watchedMs = watchedMsOf(readAt, faults);
  if (watchedMs === undefined) return "";
  return `; watched for ${Math.floor(watchedMs / 1_000)} s after the last fault`;
}

function reasonOf(writes: readonly TracedWrite[], used: readonly Comparison[]): string {
  const [first] = used;
  if (first === undefined || !writes.some(({ isRetried }) => isRetried))
    return "only a read by {{id}}, a listing or a total can count the copies of a write";
  if (used.some(({ read: { by } }) => by === "id" || by === "step"))
    return "no read shows a retried write";
  return `a second copy of a retried write gets another reply: read by {{id}} at ${first.read.at}`;
}
