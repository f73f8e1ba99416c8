/** What the totals of a request file say for each check, and how that joins what other reads say. */
import type { CheckResult } from "../../record/types.ts";
import { counted, grouped } from "../shared/wording.ts";
import { allowancesOf, type Finding, isEmpty } from "../totals/findings.ts";
import { describeAmounts, describeReasons, namesOf, typedName } from "../totals/wording.ts";
import { notJudged } from "../verdict.ts";
import type { RunTotals } from "./run-totals.ts";

const WORST_FIRST = ["fail", "unknown", "pass"] as const;

/** The worse of two results of one check, with the reasons of both if they are equally bad. */
export function joined(ofReads: CheckResult, ofTotals: CheckResult): CheckResult {
  if (ofReads.isSkipped || ofTotals.isSkipped) return ofTotals.isSkipped ? ofReads : ofTotals;
  if (ofReads.verdict === ofTotals.verdict)
    return { ...ofTotals, ...ofReads, why: `${ofReads.why}; ${ofTotals.why}` };
  const isWorse = WORST_FIRST.indexOf(ofTotals.verdict) < WORST_FIRST.indexOf(ofReads.verdict);
  return isWorse ? ofTotals : ofReads;
}

function names(findings: readonly Finding[], { all }: RunTotals): string {
  return namesOf(
    findings.map(({ total }) => total),
    all,
  );
}

/** The fewest acknowledged writes that are lost, whether or not that is allowed. */
export function lostIn({ checked, undecided }: RunTotals): number {
  return Math.max(0, ...checked.flatMap((it) => (undecided.includes(it) ? [] : it.missing)));
}

/** The fewest writes that are half done. */
export function halfDoneBy({ agreed }: RunTotals): number {
  return Math.max(0, Math.ceil(agreed.least) - Math.floor(agreed.most));
}

/** Why the totals cannot give a pass. */
function doubtOf(totals: RunTotals): string | undefined {
  const { recorded, unchecked, undecided, all } = totals;
  const [failed] = recorded.errors;
  if (failed !== undefined)
    return `"${failed.read}" gave no numbers: ${JSON.stringify(failed.error)}`;
  const stated = unchecked.filter(({ total }) => !total.isOfRows);
  if (stated.length > 0) return `a @total cannot be checked: ${describeReasons(stated, all)}`;
  if (undecided.length === 0) return undefined;
  return `${describeAmounts(undecided, all)}, and new writes add none: that is a size limit, or work that has stalled. For a limit, add the line "# @allow loss ${undecided.map(({ total }) => typedName(total.name)).join(" ")}"`;
}

export function durabilityOfTotals(totals: RunTotals): CheckResult {
  const name = "durability";
  const { acknowledged, checked, unchecked, short, all, byReads, agreed } = totals;
  const ofAll = counted(acknowledged, "acknowledged write");
  if (short.length > 0) {
    const lost = Math.max(...short.map(({ missing }) => missing));
    const why = `at least ${grouped(lost)} of ${ofAll} missing: ${describeAmounts(short, all)}`;
    return short.some(({ isStalled }) => isStalled)
      ? {
          name,
          verdict: "fail",
          code: "writes-stalled",
          why: `new writes no longer appear: ${why}`,
        }
      : { name, verdict: "fail", code: "writes-lost", why };
  }
  const doubt = doubtOf(totals);
  if (doubt !== undefined)
    return { name, verdict: "unknown", code: "writes-unreadable", why: doubt };
  const left = unchecked.length === 0 ? "" : `; not checked: ${describeReasons(unchecked, all)}`;
  if (checked.length === 0) return notJudged(name, `no count follows the writes${left}`);
  const lacking = checked.filter(({ missing }) => missing > 0);
  const intact = checked.filter(({ missing }) => missing === 0);
  // Each unacknowledged write that is stored makes up for a lost one.
  const hidden = byReads.most - Math.ceil(Math.max(agreed.least, byReads.least));
  const clauses = [
    intact.length > 0 && `none of ${ofAll} missing from ${names(intact, totals)}`,
    lacking.length > 0 &&
      `@allow accepts ${counted(lostIn(totals), "lost write")} in ${names(lacking, totals)}`,
    intact.length > 0 &&
      hidden > 0 &&
      Number.isFinite(hidden) &&
      `a total alone could miss up to ${counted(hidden, "lost write")}, if as many unacknowledged ones are stored`,
  ];
  const why = `${clauses.filter(Boolean).join("; ")}${left}`;
  return { name, verdict: "pass", ...(lacking.length > 0 && { code: "allowed" }), why };
}

/** Those whose number of writes is exact. */
export function exactOf({ compared }: RunTotals): readonly Finding[] {
  return compared.filter(({ span }) => span.least === span.most);
}

/** `wp_posts has 312 writes, and wp_postmeta 303`, with the reads if only they disagree. */
export function describeDisagreement({ compared, all, byReads }: RunTotals): string {
  const amounts = describeAmounts(compared, all);
  const isApart = compared.some(
    ({ span }) => span.least > byReads.most || span.most < byReads.least,
  );
  const bound = compared.some(({ span }) => span.least > byReads.most)
    ? `at most ${grouped(byReads.most)}`
    : `at least ${grouped(byReads.least)}`;
  return isApart ? `${amounts}, but the other reads show ${bound}` : amounts;
}

export function atomicityOfTotals(totals: RunTotals): CheckResult {
  const name = "atomicity";
  const { compared, agreed, byReads, sent, acknowledged, load, all } = totals;
  if (compared.length > 0 && isEmpty(agreed)) {
    const count = counted(halfDoneBy(totals), "write");
    return {
      name,
      verdict: "fail",
      why: `at least ${count} half done: ${describeDisagreement(totals)}`,
    };
  }
  const exact = exactOf(totals);
  const allowed = compared.filter(
    ({ total, writes }) =>
      allowancesOf(total).some(({ kind }) => kind === "partial") &&
      (writes < agreed.least || writes > agreed.most),
  );
  const hasOtherReads = byReads.most - byReads.least < sent - acknowledged;
  const hasParts = exact.some(({ total }) => total.isOfRows && Math.abs(total.step ?? 0) > 1);
  const isCompared = exact.length + Number(hasOtherReads || hasParts) > 1;
  const isInterrupted = load.some(({ isAcknowledged, isRetried }) => !isAcknowledged || isRetried);
  const clauses = [
    isCompared &&
      isInterrupted &&
      `${allowed.length === 0 ? "none half done: " : ""}${describeAmounts(exact, all)}`,
    allowed.length > 0 && `@allow accepts that ${describeAmounts(allowed, all)}`,
  ].filter(Boolean);
  if (clauses.length > 0) {
    const code = allowed.length > 0 && ({ code: "allowed" } as const);
    return { name, verdict: "pass", ...code, why: clauses.join("; ") };
  }
  if (!isInterrupted) return notJudged(name, "every write that arrived was acknowledged");
  if (compared.length < totals.checked.length)
    return notJudged(name, "a total with lost or doubled writes is not compared");
  return notJudged(name, "half-done writes need two totals, or a read by {{id}} beside one");
}

export function duplicatesOfTotals(totals: RunTotals, watch: string): CheckResult {
  const name = "duplicates";
  const { checked, sent, all } = totals;
  const over = checked.filter(({ isOver }) => isOver);
  const ofAll = `${counted(sent, "write")} sent`;
  if (over.length > 0)
    return { name, verdict: "fail", why: `more than the ${ofAll}: ${describeAmounts(over, all)}` };
  const bounded = checked.filter(({ span }) => Number.isFinite(span.least));
  const allowed = checked.filter(
    (it) => !bounded.includes(it) && it.whyUnbounded === undefined && it.writes > sent,
  );
  const unbounded = checked.flatMap(({ total, whyUnbounded: why }) => (why ? { total, why } : []));
  const left = unbounded.length === 0 ? "" : `; not checked: ${describeReasons(unbounded, all)}`;
  const hidden = Math.floor(totals.agreed.most) - totals.byReads.least;
  const clauses = [
    bounded.length > 0 && `no more than the ${ofAll} in ${names(bounded, totals)}${watch}`,
    bounded.length > 0 &&
      hidden > 0 &&
      Number.isFinite(hidden) &&
      `a total alone could take up to ${counted(hidden, "copy", "copies")} for unacknowledged writes`,
    allowed.length > 0 && `@allow accepts that ${describeAmounts(allowed, all)}`,
  ].filter(Boolean);
  if (clauses.length === 0) return notJudged(name, `no total has an upper bound${left}`);
  const code = allowed.length > 0 && ({ code: "allowed" } as const);
  return { name, verdict: "pass", ...code, why: `${clauses.join("; ")}${left}` };
}

/** Empty unless the application replies to the read of a stated total, and takes writes. */
export function readsOfTotals(
  { recorded }: RunTotals,
  takesWrites: boolean,
): readonly CheckResult[] {
  const failed = recorded.errors.find(({ hasReply }) => hasReply);
  if (failed === undefined || !takesWrites) return [];
  const why = `${failed.read}: writes succeed, but its total cannot be read after the wait: ${JSON.stringify(failed.error)}. It worked before the faults`;
  return [{ name: "reads", verdict: "fail", why }];
}
