/**
 * The rule for totals. After the run, each gives a number of writes. That number must be whole, lie
 * between the acknowledged and the sent writes, and agree with the other totals and reads. The client
 * uses the same rule to know when to stop waiting.
 */
import type { TotalAllowance } from "../../record/request-details.ts";
import type { RecordedTotals } from "../../record/totals.ts";
import { type Behaviour, behaviourOf, type Total, type TotalsRead, totalsOf } from "./behaviour.ts";
import { only, writesIn } from "./periods.ts";

/** One write of the load. */
export interface LoadWrite {
  readonly isAcknowledged: boolean;
  /** Its last request has not reached the application. */
  readonly isCut: boolean;
  readonly isRetried: boolean;
  /** How often it is stored whole, by its reply and by the reads that follow single writes. */
  readonly stored: Span;
  /** At the fault that hit it. Undefined if there was none, or that is not known. */
  readonly ageMs: number | undefined;
}

export interface Span {
  readonly least: number;
  readonly most: number;
}

export interface Finding extends Behaviour {
  readonly total: Total;
  /** How many writes it amounts to. */
  readonly writes: number;
  /** How many it must have. */
  readonly acknowledged: number;
  /** The acknowledged writes that it lacks, whether or not that is allowed. */
  readonly missing: number;
  readonly isShort: boolean;
  /** It has more writes than were sent. */
  readonly isOver: boolean;
  /** The numbers of whole writes with which it agrees. */
  readonly span: Span;
}

export interface Findings {
  readonly acknowledged: number;
  /** Those that may be stored in full. */
  readonly sent: number;
  /** How many whole writes there are, by the replies and by the reads that follow single writes. */
  readonly byReads: Span;
  readonly checked: readonly Finding[];
  /** Those that have changed, but say nothing about the faults. */
  readonly unchecked: readonly { readonly total: Total; readonly why: string }[];
  /** Those that are neither short nor over. */
  readonly compared: readonly Finding[];
  /** The numbers of whole writes with which those and the reads agree. Empty if they do not. */
  readonly agreed: Span;
}

/** An unacknowledged write may leave its rows, and as many that undo them, as a refund does. */
const PARTIAL_STEPS = 2;

export function isEmpty({ least, most }: Span): boolean {
  return Math.ceil(least) > Math.floor(most);
}

export function isSettled({ checked, agreed }: Findings): boolean {
  return !isEmpty(agreed) && checked.every(({ isShort, isOver }) => !isShort && !isOver);
}

function commonTo(spans: readonly Span[]): Span {
  return {
    least: Math.max(...spans.map(({ least }) => least)),
    most: Math.min(...spans.map(({ most }) => most)),
  };
}

/** The lines that apply to a total: its own, and those of its whole read. */
export function allowancesOf({ name, source }: Total): readonly TotalAllowance[] {
  const { lossMs, duplicates, partial, totals = [] } = source.allows ?? {};
  const ofRead: TotalAllowance[] = [];
  if (lossMs !== undefined) ofRead.push({ name, kind: "loss", lossMs });
  if (duplicates) ofRead.push({ name, kind: "duplicates" });
  if (partial) ofRead.push({ name, kind: "partial" });
  return [...ofRead, ...totals.filter((allowance) => allowance.name === name)];
}

interface Run extends Pick<Findings, "acknowledged" | "sent"> {
  readonly unacknowledged: number;
  readonly load: readonly LoadWrite[];
}

/** @param further lines to try besides those of the file */
export function findingsOf(
  recorded: RecordedTotals,
  reads: readonly TotalsRead[],
  load: readonly LoadWrite[],
  further: readonly TotalAllowance[] = [],
): Findings {
  const own = recorded.tallies.find(({ after }) => after === "run");
  const { acknowledged: ownAcknowledged = 0, open: ownOpen = 0, cut: ownCut = 0 } = own ?? {};
  const acknowledged = ownAcknowledged + load.filter((it) => it.isAcknowledged).length;
  const sent = ownAcknowledged + ownOpen + load.filter((it) => !it.isCut).length;
  const cut = ownCut + load.filter((it) => it.isCut).length;
  const run = { acknowledged, sent, unacknowledged: sent - acknowledged + cut, load };
  const spans = load.map(({ stored }) => stored);
  const byReads = {
    least: spans.reduce((sum, { least }) => sum + least, ownAcknowledged),
    most: spans.reduce((sum, { most }) => sum + most, ownAcknowledged + ownOpen),
  };
  const all = totalsOf(recorded, reads);
  const behaviours = all.map((total) => ({ total, ...behaviourOf(total, all) }));
  const checked = behaviours.flatMap(({ total, ...behaviour }) => {
    const { step, run: period } = total;
    if (step === undefined || period === undefined || behaviour.whyUnchecked) return [];
    const lines = [...allowancesOf(total), ...further.filter(({ name }) => name === total.name)];
    return findingOf({ ...total, step }, behaviour, run, lines);
  });
  const unchecked = behaviours.flatMap(({ total, whyUnchecked: why }) =>
    why === undefined ? [] : { total, why },
  );
  const compared = checked.filter(({ isShort, isOver }) => !isShort && !isOver);
  const allowedAsWhole = Math.max(0, ...checked.map(({ total }) => wholeLossOf(total, run)));
  const widened = { ...byReads, least: byReads.least - allowedAsWhole };
  const agreed = commonTo([widened, ...compared.map(({ span }) => span)]);
  return { acknowledged, sent, byReads, checked, unchecked, compared, agreed };
}

/** How many acknowledged writes were at most this old at a fault. */
function youngerThan(limitMs: number, { load }: Run): number {
  return load.filter((it) => it.isAcknowledged && it.ageMs !== undefined && it.ageMs <= limitMs)
    .length;
}

function wholeLossOf({ source }: Total, run: Run): number {
  const limitMs = source.allows?.wholeLossMs;
  return limitMs === undefined ? 0 : youngerThan(limitMs, run);
}

/** A late total gets the rows of earlier writes during the run: of all, if it began empty. */
function writesOf(total: Total & { readonly step: number }): number {
  const { run, proof, isLate, step, values, earlierWrites } = total;
  const pending = isLate ? only("writes", proof) : [];
  const growth = pending.reduce((sum, it) => sum + it.growth, run?.growth ?? 0);
  const before = isLate && values[0] === 0 ? earlierWrites : 0;
  return pending.reduce((writes, it) => writes - it.acknowledged, writesIn(growth, step) - before);
}

function findingOf(
  total: Total & { readonly step: number },
  behaviour: Behaviour,
  run: Run,
  lines: readonly TotalAllowance[],
): Finding {
  const { acknowledged, sent, unacknowledged } = run;
  const has = (wanted: TotalAllowance["kind"]): boolean =>
    lines.some(({ kind }) => kind === wanted);
  const writes = writesOf(total);
  const losses = lines.flatMap(({ kind, lossMs }) => {
    if (kind !== "loss") return [];
    return lossMs === undefined ? Number.POSITIVE_INFINITY : youngerThan(lossMs, run);
  });
  const mayLack = Math.max(0, ...losses);
  // What the first requests of a write add, in writes.
  const firstSteps = only("cut", total.proof).map(({ growth }) => writesIn(growth, total.step));
  const isPartial = has("partial") || behaviour.keepsRefusals;
  const eachAdds = Math.max(isPartial ? PARTIAL_STEPS : 0, ...firstSteps);
  const eachTakes = -Math.min(0, ...firstSteps);
  const isUnbounded = has("duplicates") || behaviour.whyUnbounded !== undefined;
  const atMost = writes + eachTakes * unacknowledged;
  const open = sent - acknowledged;
  const mayHave = acknowledged + Math.max(1, eachAdds) * open + eachAdds * (unacknowledged - open);
  return {
    ...behaviour,
    total,
    writes,
    acknowledged,
    missing: Math.max(0, Math.ceil(acknowledged - atMost)),
    isShort: atMost < acknowledged - Math.max(mayLack, wholeLossOf(total, run)),
    isOver: !isUnbounded && writes > mayHave,
    span: {
      least: isUnbounded ? Number.NEGATIVE_INFINITY : writes - eachAdds * unacknowledged,
      most: atMost + mayLack + (isPartial ? unacknowledged : 0),
    },
  };
}
