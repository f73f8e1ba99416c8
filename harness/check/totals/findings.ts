/**
 * The rule for totals: each one that writes move in proportion has moved by exactly the sum of those
 * writes, and no table loses other rows. The client uses the same rule to know when to stop waiting.
 */
import type { WriteProgress } from "../../record/request-details.ts";
import type { RecordedTotals } from "../../record/totals.ts";
import { covers, LOSS_MAX_MS } from "../requests/allowances.ts";
import { stagesIn } from "../requests/readings.ts";
import { groupBy } from "../shared/stats.ts";
import { type Counted, deviationsIn, equationOf, gainOf, isOpen, restOf } from "./equations.ts";
import { outagesOf } from "./outages.ts";
import { isAmount, startOf, type Total, talliesOfRun } from "./steps.ts";
import {
  keyOf,
  mainOf,
  strictOf,
  type Table,
  type TotalsRead,
  tablesIn,
  unitOf,
} from "./tables.ts";

/** What the reads of single writes say of one. */
export interface KnownWrite {
  readonly progress: WriteProgress;
  /** The stages that they allow, the highest first. Empty if they disagree. */
  readonly stages: readonly number[];
  /** At the fault that hit it. Undefined if there was none, or that is not known. */
  readonly ageMs: number | undefined;
}

export interface Evidence {
  readonly writes: ReadonlyMap<string, KnownWrite>;
  /** The tables that have rows with ids, by their keys. False if some write differs there. */
  readonly tables: ReadonlyMap<string, boolean>;
}

export interface Finding {
  readonly table: Table;
  readonly total: Total;
  /** `floor`: it has less than it must keep. `fall`: it had for a while. `outage`: it was wrong for a while. */
  readonly kind: "sum" | "floor" | "fall" | "outage";
  readonly expected: number;
  /** How many writes it is beyond the expected value. 0 if that cannot be said. */
  readonly writes: number;
  readonly check: "durability" | "atomicity" | "duplicates";
}

export interface Findings {
  readonly recorded: RecordedTotals;
  readonly tables: readonly Table[];
  readonly findings: readonly Finding[];
  /** The stage of each write that only the totals have settled. */
  readonly settled: ReadonlyMap<string, number>;
  /** How many writes may or may not be stored, and could hide a lost one. */
  readonly unsettled: number;
  readonly acknowledged: number;
  readonly interrupted: number;
  /** How many writes are known to be stored whole. */
  readonly whole: number;
  /** The acknowledged writes that some total lacks, whether or not that is allowed. */
  readonly missing: number;
}

function countedOf(
  sent: WriteProgress,
  given: KnownWrite | undefined,
  settled: number | undefined,
  wholeLossMs: number | undefined,
): Counted {
  const { progress = sent, stages = stagesIn([], sent), ageMs } = given ?? {};
  const allowed = stages.filter((stage) => stage >= progress.acknowledged);
  // A write that the ids miss fails by those, so the totals may have it or not, unless a line allows that.
  const behind = covers(wholeLossMs, ageMs) ? [] : [progress.acknowledged];
  const possible =
    allowed.length > 0 || stages.length === 0 ? allowed : [...behind, stages[0] ?? 0];
  const choices = settled !== undefined && possible.includes(settled) ? [settled] : possible;
  const [most = progress.sent] = choices;
  const least = choices.at(-1) ?? 0;
  const mayBeLost = stages.includes(0) && covers(wholeLossMs, ageMs);
  // A promotion may have given up a write that was acknowledged.
  const promised = progress.acknowledged < sent.acknowledged ? most : least;
  const isLoose = stages.length === 0;
  return { progress, ageMs, least: mayBeLost ? 0 : least, most, isLoose, promised, initial: 0 };
}

/** A write of the proof that is gone has taken back what it added before the run. */
function goneFrom(
  evidence: Evidence,
  ofRun: ReadonlyMap<string, Counted>,
  wholeLossMs: number | undefined,
): readonly Counted[] {
  return [...evidence.writes].flatMap(([id, known]) => {
    const initial = known.progress.acknowledged;
    const isKept = ofRun.has(id) || known.stages.includes(initial);
    return isKept ? [] : { ...countedOf(known.progress, known, undefined, wholeLossMs), initial };
  });
}

/**
 * A table keeps the rows that no write accounts for. One that varies gains a row with each write.
 * @param from it must not fall at any tally from this one on
 */
function floorOf(
  table: Table,
  evidence: Evidence,
  whole: number,
  from: number,
): readonly Finding[] {
  const { others: total, allows, read, name } = table;
  if (total === undefined || table.exact.includes(total)) return [];
  const varies = total.steps === undefined && !evidence.tables.has(keyOf(read.name, name));
  const hasRowEach = varies && table.isUneven;
  if ((allows.lossMs ?? 0) > (varies ? 0 : LOSS_MAX_MS)) return [];
  const finding = { table, total, writes: 0, check: "durability" } as const;
  const expected = hasRowEach ? whole : 0;
  if (total.moved < expected) return [{ ...finding, kind: "floor", expected }];
  const fall = hasRowEach ? Math.min(0, ...total.moves.slice(from)) : 0;
  return fall < 0 ? [{ ...finding, kind: "fall", expected: total.moved - fall }] : [];
}

/**
 * Totals do not say which writes deviate. They count as half done if the interrupted writes are enough
 * for that, and something else has them in full.
 */
function ofSums(
  tables: readonly Table[],
  writes: readonly Counted[],
  open: readonly Counted[],
  recorded: RecordedTotals,
): readonly Finding[] {
  const groups = [...groupBy(open, ({ least, most }) => `${least} ${most}`).values()];
  const equations = tables
    .flatMap((table) =>
      table.exact.flatMap((total) => equationOf({ table, total }, writes, groups, recorded)),
    )
    .sort((left, right) => Number("column" in left.total) - Number("column" in right.total));
  const sizes = groups.map(({ length }) => length);
  const deviations = deviationsIn(equations, sizes);
  const isIntact = (table: Table): boolean =>
    table.isTouched && deviations.every((it) => it.table !== table);
  return deviations.map(({ table, total, excess }) => {
    const unit = isAmount(total) ? unitOf(total, recorded) : 0;
    const count = unit === 0 ? 0 : Number((excess / unit).toFixed(2));
    const isPart = tables.some(isIntact) || count === 0 || !Number.isInteger(count);
    const isOfOpen = isPart && writes.filter(isOpen).length >= Math.max(1, Math.abs(count));
    const ofWhole = count > 0 ? "duplicates" : "durability";
    const check = isOfOpen ? "atomicity" : ofWhole;
    return { table, total, kind: "sum", expected: total.moved - excess, writes: count, check };
  });
}

export function findingsOf(
  recorded: RecordedTotals,
  reads: readonly TotalsRead[],
  evidence: Evidence,
): Findings {
  const { requestCount } = recorded;
  const tables = tablesIn(recorded, reads);
  // Where a write's own rows differ, those say which write it is.
  const summed = tables.filter((it) => evidence.tables.get(keyOf(it.read.name, it.name)) !== false);
  const strict = strictOf(summed);
  const { stages: settled, broken } = outagesOf(
    recorded,
    strict.filter(({ isLate }) => !isLate),
  );
  const sent = talliesOfRun(recorded).flatMap((tally) => tally.writes);
  const wholeLossMs = reads[0]?.allows?.wholeLossMs;
  const counted = new Map(
    sent.map(([id, acknowledged, sent]) => [
      id,
      countedOf({ acknowledged, sent }, evidence.writes.get(id), settled.get(id), wholeLossMs),
    ]),
  );
  const writes = [...counted.values(), ...goneFrom(evidence, counted, wholeLossMs)];
  const openIn = (totals: readonly Total[]): readonly Counted[] =>
    writes.filter(
      (it) => it.least < it.most && !it.isLoose && totals.some((total) => gainOf(total, it) !== 0),
    );
  const whole = writes.filter(({ least }) => least === requestCount).length;
  // A write that is lost takes its rows along.
  const isComplete = sent.every(
    ([id, acknowledged]) => acknowledged === 0 || (counted.get(id)?.least ?? 0) >= acknowledged,
  );
  const from = isComplete ? startOf(recorded) + 1 : recorded.tallies.length;
  const findings = [
    ...ofSums(summed, writes, openIn(summed.flatMap(({ exact }) => exact)), recorded),
    ...tables.flatMap((table) => floorOf(table, evidence, whole, from)),
  ];
  const mayLose = writes.some(({ least, promised }) => least < promised);
  const table = tables.find(({ exact }) => broken && exact.includes(broken));
  if (broken && table && findings.length === 0 && !mayLose)
    findings.push({
      table,
      total: broken,
      kind: "outage",
      expected: 0,
      writes: 0,
      check: "atomicity",
    });
  const lacks = summed.map((it) => {
    const total = mainOf(it, recorded);
    const check = findings.find((finding) => finding.table === it)?.check;
    if (total === undefined || (check ? check !== "durability" : it.allows.partial)) return 0;
    return Math.ceil(
      Number((-restOf(total, writes, "promised", recorded) / unitOf(total, recorded)).toFixed(2)),
    );
  });
  return {
    recorded,
    tables,
    findings,
    settled,
    unsettled: mayLose ? 0 : openIn(strict).filter(isOpen).length,
    acknowledged: writes.filter(({ progress }) => progress.acknowledged === requestCount).length,
    interrupted: writes.filter(isOpen).length,
    whole,
    missing: Math.max(0, ...lacks),
  };
}
