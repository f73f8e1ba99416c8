/** What the totals of a request file say for each check, and how that joins what single writes show. */
import type { CheckResult } from "../../record/types.ts";
import { counted, grouped } from "../shared/wording.ts";
import type { Finding, Findings } from "../totals/findings.ts";
import { hasSlack, type Table } from "../totals/tables.ts";
import { describeFinding, labelOf, listed } from "../totals/wording.ts";
import { notJudged } from "../verdict.ts";

const WORST_FIRST = ["fail", "unknown", "pass"] as const;

/** The worse of two results of one check, with the reasons of both if they are equally bad. */
export function joined(ofReads: CheckResult, ofTotals: CheckResult): CheckResult {
  if (ofReads.isSkipped || ofTotals.isSkipped) return ofTotals.isSkipped ? ofReads : ofTotals;
  if (ofReads.verdict === ofTotals.verdict)
    return { ...ofTotals, ...ofReads, why: `${ofReads.why}; ${ofTotals.why}` };
  const isWorse = WORST_FIRST.indexOf(ofTotals.verdict) < WORST_FIRST.indexOf(ofReads.verdict);
  return isWorse ? ofTotals : ofReads;
}

/** The fewest writes that are half done. */
export function halfDoneBy({ findings }: Findings): number {
  const parts = findings.filter(({ check }) => check === "atomicity");
  return Math.max(0, ...parts.map(({ writes }) => Math.max(1, Math.ceil(Math.abs(writes)))));
}

/** Whether the new writes after the load have not moved it at all. */
export function hasStalled({ total, writes }: Finding, { recorded }: Findings): boolean {
  const from = recorded.tallies.findIndex(({ after }) => after === "load") + 1;
  const hasWritten = recorded.tallies
    .slice(from)
    .some((it) => it.writes.some(([, stage]) => stage === recorded.requestCount));
  return (
    writes < 0 && from > 0 && hasWritten && total.moves.slice(from).every((move) => move === 0)
  );
}

/** Those whose writes no id follows. */
export function summedOf({ tables }: Findings): readonly Table[] {
  return tables.filter(({ isTouched, isById }) => isTouched && !isById);
}

function failureOf(name: Finding["check"], totals: Findings): CheckResult | undefined {
  const { findings, recorded, missing, acknowledged } = totals;
  const own = findings.filter(({ check }) => check === name);
  if (own.length === 0) return undefined;
  const facts = listed(own.map((finding) => describeFinding(finding, recorded)));
  if (name === "duplicates") return { name, verdict: "fail", why: facts };
  if (name === "atomicity")
    return {
      name,
      verdict: "fail",
      why: `at least ${counted(halfDoneBy(totals), "write")} half done: ${facts}`,
    };
  // A total also has the writes from before the run.
  const part = missing > acknowledged ? "all" : `at least ${grouped(missing)} of`;
  const earlier =
    missing > acknowledged ? `, and ${grouped(missing - acknowledged)} earlier ones` : "";
  const ofAll = `${part} ${counted(acknowledged, "acknowledged write")} missing${earlier}: `;
  const why = `${missing > 0 ? ofAll : ""}${facts}`;
  return own.some((finding) => hasStalled(finding, totals))
    ? { name, verdict: "fail", code: "writes-stalled", why: `new writes no longer appear: ${why}` }
    : { name, verdict: "fail", code: "writes-lost", why };
}

export function durabilityOfTotals(totals: Findings): CheckResult {
  const name = "durability";
  const { recorded, acknowledged, unsettled, missing, findings } = totals;
  const failure = failureOf(name, totals);
  if (failure !== undefined) return failure;
  const unknown = { name, verdict: "unknown", code: "writes-unreadable" } as const;
  const [failed] = recorded.errors;
  if (failed !== undefined)
    return { ...unknown, why: `"${failed.read}" gave no numbers: ${JSON.stringify(failed.error)}` };
  const tables = summedOf(totals).filter((table) => findings.every((it) => it.table !== table));
  const names = listed(tables.map(labelOf));
  if (unsettled > 0 && findings.length === 0) {
    const why = `the totals do not settle ${counted(unsettled, "unacknowledged write")}, which could hide a lost one. Store {{id}} with the write, or read by it`;
    return { ...unknown, why };
  }
  if (tables.length === 0) return notJudged(name, "no total follows the writes");
  if (missing > 0)
    return {
      name,
      verdict: "pass",
      code: "allowed",
      why: `@allow accepts ${counted(missing, "lost write")} in ${names}`,
    };
  return {
    name,
    verdict: "pass",
    why: `none of ${counted(acknowledged, "acknowledged write")} missing from ${names}`,
  };
}

/** For `atomicity` and `duplicates`. */
export function checkOfTotals(
  name: "atomicity" | "duplicates",
  totals: Findings,
  watch = "",
): CheckResult {
  const failure = failureOf(name, totals);
  if (failure !== undefined) return failure;
  const intact = summedOf(totals).filter((table) =>
    totals.findings.every((it) => it.table !== table),
  );
  const kind = name === "atomicity" ? "partial" : "duplicates";
  const allowed = intact.filter(({ allows }) => allows[kind]);
  const exact = intact.filter((table) =>
    name === "atomicity" ? !hasSlack(table) : !allowed.includes(table),
  );
  if (name === "atomicity" && totals.interrupted === 0 && intact.length > 0)
    return notJudged(name, "every write that arrived was acknowledged");
  const found = name === "atomicity" ? "none half done" : "no write counted twice";
  const clauses = [
    ...(exact.length > 0 ? [`${found} in ${listed(exact.map(labelOf))}${watch}`] : []),
    ...(allowed.length > 0 ? [`@allow ${kind} covers ${listed(allowed.map(labelOf))}`] : []),
  ];
  return clauses.length === 0 || totals.unsettled > 0
    ? notJudged(name, "no total is exact")
    : {
        name,
        verdict: "pass",
        ...(allowed.length > 0 && { code: "allowed" }),
        why: clauses.join("; "),
      };
}

/** Empty unless the application replies to the read of a stated total, and takes writes. */
export function readsOfTotals(
  { recorded }: Findings,
  takesWrites: boolean,
): readonly CheckResult[] {
  const failed = recorded.errors.find(({ hasReply }) => hasReply);
  if (failed === undefined || !takesWrites) return [];
  const why = `${failed.read}: writes succeed, but its total cannot be read after the wait: ${JSON.stringify(failed.error)}. It worked before the faults`;
  return [{ name: "reads", verdict: "fail", why }];
}
