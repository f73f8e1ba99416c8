/**
 * Checks disaster recovery: each promoted copy must be a consistent prefix of its source. Also
 * measures the RPO, the writes that each promotion lost.
 *
 * An epoch is the period from one promotion of a site to the next. Its timeline is its parent's
 * timeline followed by its own operations. A forced promotion may cut off the end of the parent's;
 * a planned one may not. Every timeline must be linearizable.
 */
import type { Promotion } from "../../record/dr.ts";
import type { CheckResult, Micros, RunEvent } from "../../record/types.ts";
import {
  judgeLinearizability,
  type LinearizabilityOptions,
} from "../linearizability/linearizability.ts";
import { faultsOf } from "../shared/events.ts";
import { type AnyOperation, isKeyValue } from "../shared/operations.ts";
import { counted } from "../shared/wording.ts";
import { ackedAt, findCut, isUpdate, sortKeyWrites } from "./cut.ts";
import { confirmedUntil, type Epoch, splitEpochs } from "./epochs.ts";
import { requestWritesOf } from "./request-writes.ts";

export interface PrefixFigures {
  readonly check: CheckResult;
  readonly promotions: readonly Promotion[];
  /**
   * The last epoch's timeline: the history as if the lost writes had never happened. Those of a
   * request file are in it as indeterminate.
   */
  readonly surviving: readonly AnyOperation[];
  /** How many acknowledged writes the promotions have lost. */
  readonly lost: number;
}

const name = "consistent-prefix";

export function checkConsistentPrefix(
  operations: readonly AnyOperation[],
  events: readonly RunEvent[],
  options: LinearizabilityOptions = {},
): PrefixFigures {
  const { epochs, unplaced, problems } = splitEpochs(operations, events);
  const findings = problems.map((why): CheckResult => ({ name, verdict: "fail", why }));
  const deletes = operations.filter(({ f, end }) => f === "delete" && end.kind !== "fail");
  const deletedAt = new Map(deletes.reverse().map(({ key, invokedAt }) => [key, invokedAt]));
  const requests = requestWritesOf(operations, events);
  const timelines = new Map<number, readonly AnyOperation[]>();
  const promotions: Promotion[] = [];
  let previous: readonly AnyOperation[] = [];
  let surviving = operations;
  for (const current of epochs) {
    const { epoch, parent, site, isForced } = current;
    const find = (verdict: CheckResult["verdict"], why: string): number =>
      findings.push({ name, verdict, why: `epoch ${epoch} at the ${site} site: ${why}` });
    let base = timelines.get(parent) ?? [];
    if (isForced) {
      const confirmed = confirmedUntil(parent, events);
      const givenUp = promotions.reduce((sum, { rpoWrites }) => sum + rpoWrites, 0);
      const sorted =
        requests?.sort(base, confirmed, givenUp) ??
        sortKeyWrites(base, answeredFrom(current, epochs), deletedAt);
      const cut = findCut(base, sorted, confirmed);
      base = cut.prefix;
      if (cut.problem !== null) find("fail", cut.problem);
      if (!sorted.hasEvidence && current === epochs.at(-1))
        find("unknown", "nothing was read back");
    }
    const firstAnswerMs = firstAnswer(current, events);
    if (parent > 0)
      promotions.push({ epoch, site, isForced, ...rpoOf(previous, base), firstAnswerMs });
    previous = [...base, ...current.answered];
    timelines.set(epoch, previous);
    surviving = [...previous, ...unplaced].sort((a, b) => a.invokedAt - b.invokedAt || a.op - b.op);
    // A planned successor's timeline contains this one, and is checked in its place.
    if (epochs.some((next) => next.parent === epoch && !next.isForced)) continue;
    const { check } = judgeLinearizability(surviving.filter(isKeyValue), options);
    if (check.verdict !== "pass") find(check.verdict, check.why);
  }
  if (epochs.length === 0) findings.push({ name, verdict: "unknown", why: "no site was active" });
  const finding = findings.find(({ verdict }) => verdict === "fail") ?? findings[0];
  const check = finding ?? { name, verdict: "pass", why: describePromotions(promotions) };
  const lost = rpoOf(operations, surviving).rpoWrites;
  return { check, promotions, surviving: requests?.completed(surviving) ?? surviving, lost };
}

function answeredFrom(root: Epoch, epochs: readonly Epoch[]): readonly AnyOperation[] {
  const children = epochs.filter(({ parent, epoch }) => parent === root.epoch && epoch > parent);
  return [...root.answered, ...children.flatMap((child) => answeredFrom(child, epochs))];
}

function rpoOf(
  before: readonly AnyOperation[],
  after: readonly AnyOperation[],
): Pick<Promotion, "rpoWrites" | "rpoMs"> {
  const present = new Set(after.map(({ op }) => op));
  const writes = before.filter((operation) => isUpdate(operation) && operation.end.kind === "ok");
  const lost = writes.filter(({ op }) => !present.has(op)).map(ackedAt);
  if (lost.length === 0) return { rpoWrites: 0, rpoMs: 0 };
  const first = lost.reduce((a, b) => Math.min(a, b));
  const latest = (times: readonly Micros[]): Micros => times.reduce((a, b) => Math.max(a, b), 0);
  const recoveryPoint = latest(writes.map(ackedAt).filter((at) => at < first)) || first;
  return { rpoWrites: lost.length, rpoMs: (latest(lost) - recoveryPoint) / 1_000 };
}

function firstAnswer({ at, answered, site }: Epoch, events: readonly RunEvent[]): number | null {
  const op = site === "recovery" ? "dr-failover" : "dr-failback";
  const command = faultsOf(events).findLast((fault) => fault.fault === op && fault.at <= at);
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
