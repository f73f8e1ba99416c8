/**
 * Checks that each promoted copy is a consistent prefix of its source, and measures the RPO.
 *
 * An epoch's timeline is its parent's timeline followed by its own operations. A forced promotion
 * may cut off the end of the parent's; a planned one may not. Every timeline must be linearizable.
 */
import type { Promotion } from "../../record/dr.ts";
import type { CheckResult, Micros, RunEvent } from "../../record/types.ts";
import { faultsOf } from "../events.ts";
import {
  judgeLinearizability,
  type LinearizabilityOptions,
} from "../linearizability/linearizability.ts";
import type { Operation } from "../operations.ts";
import { counted } from "../wording.ts";
import { confirmedUntil, type Epoch, splitEpochs } from "./epochs.ts";

export interface PrefixFigures {
  readonly check: CheckResult;
  readonly promotions: readonly Promotion[];
  /** The last epoch's timeline: the history as if the lost writes had never happened. */
  readonly surviving: readonly Operation[];
  /** Acknowledged writes that are not in it. */
  readonly lost: number;
}

const name = "consistent-prefix";

export function checkConsistentPrefix(
  operations: readonly Operation[],
  events: readonly RunEvent[],
  options: LinearizabilityOptions = {},
): PrefixFigures {
  const { epochs, unplaced, problems } = splitEpochs(operations, events);
  const findings = problems.map((why): CheckResult => ({ name, verdict: "fail", why }));
  const deletes = operations.filter(({ f, end }) => f === "delete" && end.kind !== "fail");
  const deletedAt = new Map(deletes.reverse().map(({ key, invokedAt }) => [key, invokedAt]));
  const timelines = new Map<number, readonly Operation[]>();
  const promotions: Promotion[] = [];
  let previous: readonly Operation[] = [];
  let surviving = operations;
  for (const current of epochs) {
    const { epoch, parent, site, isForced } = current;
    const find = (verdict: CheckResult["verdict"], why: string): number =>
      findings.push({ name, verdict, why: `epoch ${epoch} at the ${site} site: ${why}` });
    let base = timelines.get(parent) ?? [];
    if (isForced) {
      const later = answeredFrom(current, epochs);
      const confirmed = confirmedUntil(parent, events);
      const cut = findCut(base, { later, deletedAt, confirmedUntil: confirmed });
      base = cut.prefix;
      if (cut.problem !== null) find("fail", cut.problem);
      if (!cut.hasEvidence && current === epochs.at(-1)) find("unknown", "nothing was read back");
    }
    const firstAnswerMs = firstAnswer(current, events);
    if (parent > 0)
      promotions.push({ epoch, site, isForced, ...rpoOf(previous, base), firstAnswerMs });
    previous = [...base, ...current.answered];
    timelines.set(epoch, previous);
    surviving = [...previous, ...unplaced].sort((a, b) => a.invokedAt - b.invokedAt || a.op - b.op);
    // A planned successor's timeline contains this one, and is checked in its place.
    if (epochs.some((next) => next.parent === epoch && !next.isForced)) continue;
    const { check } = judgeLinearizability(surviving, options);
    if (check.verdict !== "pass") find(check.verdict, check.why);
  }
  if (epochs.length === 0) findings.push({ name, verdict: "unknown", why: "no site was active" });
  const finding = findings.find(({ verdict }) => verdict === "fail") ?? findings[0];
  const check = finding ?? { name, verdict: "pass", why: describePromotions(promotions) };
  return { check, promotions, surviving, lost: rpoOf(operations, surviving).rpoWrites };
}

function answeredFrom(root: Epoch, epochs: readonly Epoch[]): readonly Operation[] {
  const children = epochs.filter(({ parent, epoch }) => parent === root.epoch && epoch > parent);
  return [...root.answered, ...children.flatMap((child) => answeredFrom(child, epochs))];
}

function rpoOf(
  before: readonly Operation[],
  after: readonly Operation[],
): Pick<Promotion, "rpoWrites" | "rpoMs"> {
  const present = new Set(after.map(({ op }) => op));
  const writes = before.filter((it) => isUpdate(it) && it.end.kind === "ok");
  const lost = writes.filter(({ op }) => !present.has(op)).map(ackedAt);
  if (lost.length === 0) return { rpoWrites: 0, rpoMs: 0 };
  const first = lost.reduce((a, b) => Math.min(a, b));
  const latest = (times: readonly Micros[]): Micros => times.reduce((a, b) => Math.max(a, b), 0);
  const recoveryPoint = latest(writes.map(ackedAt).filter((at) => at < first)) || first;
  return { rpoWrites: lost.length, rpoMs: (latest(lost) - recoveryPoint) / 1_000 };
}

function firstAnswer({ at, answered, site }: Epoch, events: readonly RunEvent[]): number | null {
  const op = site === "recovery" ? "dr-failover" : "dr-failback";
  const command = faultsOf(events).findLast((it) => it.fault === op && it.at <= at);
  if (command === undefined || answered.length === 0) return null;
  return (answered.map(ackedAt).reduce((a, b) => Math.min(a, b)) - command.at) / 1_000;
}

function describePromotions(promotions: readonly Promotion[]): string {
  if (promotions.length === 0) return "no copy was promoted";
  const parts = promotions.map(({ site, isForced, rpoWrites, rpoMs }) => {
    const what = `${isForced ? "forced" : "planned"} ${site === "recovery" ? "failover" : "failback"}`;
    return `${what}: RPO ${counted(rpoWrites, "write")}, ${rpoMs.toFixed(0)} ms`;
  });
  return parts.join("; ");
}

export interface Cut {
  /** The operations before the cut. Writes that could be on either side are indeterminate. */
  readonly prefix: readonly Operation[];
  /** Why no cut explains the reads. Null: one does. */
  readonly problem: string | null;
  /** A later read showed that some write was kept or lost. */
  readonly hasEvidence: boolean;
}

export interface CutEvidence {
  /** What the promoted copy and its descendants answered. */
  readonly later: readonly Operation[];
  /** When the first delete of each key was invoked. From then on its absence proves nothing. */
  readonly deletedAt: ReadonlyMap<string, Micros>;
  /** The system reported that writes acknowledged before this were replicated. */
  readonly confirmedUntil: Micros;
}

/** Finds where a forced promotion cut the history, from what clients read afterwards. */
const isUpdate = ({ f }: Operation): boolean => f !== "read" && f !== "list" && f !== "ping";
const ackedAt = ({ end }: Operation): Micros =>
  end.kind === "ok" ? end.at : Number.POSITIVE_INFINITY;

/**
 * In a prefix, everything acknowledged before a kept write began is kept too. Everything that began
 * after a lost write was acknowledged is lost too.
 */
function findCut(history: readonly Operation[], evidence: CutEvidence): Cut {
  const { kept, lost } = sortWrites(history, evidence);
  const lastKept = [...kept].sort((a, b) => b.invokedAt - a.invokedAt)[0];
  const firstLost = [...lost].sort((a, b) => ackedAt(a) - ackedAt(b))[0];
  const keptUntil = Math.max(lastKept?.invokedAt ?? 0, evidence.confirmedUntil);
  const lostFrom = firstLost === undefined ? Number.POSITIVE_INFINITY : ackedAt(firstLost);
  const prefix = history.flatMap((operation): readonly Operation[] => {
    if (kept.has(operation) || ackedAt(operation) < keptUntil) return [operation];
    if (lost.has(operation) || operation.invokedAt > lostFrom || !isUpdate(operation)) return [];
    return [{ ...operation, end: { kind: "info" } }];
  });
  const hasEvidence = kept.size + lost.size > 0;
  if (firstLost === undefined || lostFrom >= keptUntil)
    return { prefix, problem: null, hasEvidence };
  const problem =
    lastKept !== undefined && lostFrom < lastKept.invokedAt
      ? `the copy has ${describe(lastKept)} but lacks the earlier ${describe(firstLost)}`
      : `the copy lacks ${describe(firstLost)}, which the reported lag counted as replicated`;
  return { prefix, problem, hasEvidence };
}

const describe = ({ op, key }: Operation): string => `write ${op} to ${JSON.stringify(key)}`;

/** Relies on the workload never writing the same value to a key twice. */
function sortWrites(
  history: readonly Operation[],
  { later, deletedAt }: CutEvidence,
): { readonly kept: Set<Operation>; readonly lost: Set<Operation> } {
  const reads = new Map<string, Operation[]>();
  for (const read of later) {
    if (isUpdate(read)) continue;
    if (!reads.has(read.key)) reads.set(read.key, []);
    reads.get(read.key)?.push(read);
  }
  const [kept, lost] = [new Set<Operation>(), new Set<Operation>()];
  for (const write of history) {
    if (!isUpdate(write) || write.value === null || write.end.kind !== "ok") continue;
    for (const { end } of reads.get(write.key) ?? []) {
      if (end.kind !== "ok") continue;
      const isRegister = typeof end.value === "string";
      const mayBeDeleted = end.at >= (deletedAt.get(write.key) ?? Number.POSITIVE_INFINITY);
      if (isRegister ? end.value === write.value : end.value?.includes(write.value))
        kept.add(write);
      else if (!isRegister && !mayBeDeleted) lost.add(write);
    }
  }
  return { kept, lost };
}
