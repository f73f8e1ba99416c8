/**
 * The rule for totals: each one that writes move in proportion has moved by exactly the sum of those
 * writes, and no table loses other rows. The client uses the same rule to know when to stop waiting.
 */
import type { WriteProgress } from "../../record/request-details.ts";
import type { RecordedTotals } from "../../record/totals.ts";
import { covers } from "../requests/allowances.ts";
import { groupBy } from "../shared/stats.ts";
import { outagesOf } from "./outages.ts";
import { isAmount, startOf, stepOf, type Total, toleranceOf } from "./steps.ts";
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
  /** `floor`: it has less than it must keep. `outage`: it was wrong for a while, by `moved`. */
  readonly kind: "sum" | "floor" | "outage";
  readonly moved: number;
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

/** One write of the run. It is at the stage `least` or `most`, or with `isLoose` at any between. */
interface Counted extends KnownWrite {
  readonly least: number;
  readonly most: number;
  readonly isLoose: boolean;
  /** The stage that it would have at least if no loss were allowed. */
  readonly promised: number;
}

/** A total, and what remains of its move once every write has its `least` stage. */
interface Equation {
  readonly table: Table;
  readonly total: Total;
  readonly rest: number;
  /** What else it may have gained. */
  readonly slack: readonly [least: number, most: number];
  /** For each group of unsettled writes: what one of them adds at its `most` stage. */
  readonly gains: readonly number[];
}

/** An unacknowledged write may leave its rows, and as many that undo them, as a refund does. */
const PARTIAL_STEPS = 2;

function sumOf<Item>(items: readonly Item[], valueOf: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + valueOf(item), 0);
}

function isOpen({ progress }: KnownWrite): boolean {
  return progress.acknowledged < progress.sent;
}

function countedOf(
  sent: WriteProgress,
  given: KnownWrite | undefined,
  settled: number | undefined,
  wholeLossMs: number | undefined,
): Counted {
  const all = Array.from({ length: sent.sent + 1 }, (_, index) => sent.sent - index);
  const known = given ?? { progress: sent, stages: all, ageMs: undefined };
  const { progress, stages, ageMs } = known;
  const allowed = stages.filter((stage) => stage >= progress.acknowledged);
  const choices = allowed.length > 0 ? allowed : stages.slice(0, 1);
  const isSettled = choices.length > 1 && settled !== undefined && choices.includes(settled);
  const most = isSettled ? settled : (choices[0] ?? progress.sent);
  const least = isSettled ? settled : (choices.at(-1) ?? 0);
  const mayBeLost = stages.includes(0) && covers(wholeLossMs, ageMs);
  // A promotion may have given up a write that was acknowledged.
  const promised = progress.acknowledged < sent.acknowledged ? most : least;
  return { ...known, least: mayBeLost ? 0 : least, most, isLoose: stages.length === 0, promised };
}

/** Undefined for a total that says nothing once its table has slack. */
function slackOf(
  { table: { allows }, total }: Pick<Equation, "table" | "total">,
  writes: readonly Counted[],
  recorded: RecordedTotals,
): Equation["slack"] | undefined {
  const unit = unitOf(total, recorded);
  const open = allows.partial ? writes.filter(isOpen) : [];
  const stored = open.filter(({ most }) => most > 0).length;
  const young = writes.filter((it) => it.most > 0 && covers(allows.lossMs, it.ageMs)).length;
  const extra = allows.duplicates ? Number.MAX_SAFE_INTEGER : PARTIAL_STEPS * open.length - stored;
  const requests = recorded.tallies.slice(startOf(recorded) + 1).flatMap((it) => it.requests);
  const gains = [
    -unit * (allows.lossMs === Number.POSITIVE_INFINITY ? Number.MAX_SAFE_INTEGER : young + stored),
    unit * extra,
    ...requests.map(([kind, succeeded, sent]) => (sent - succeeded) * stepOf(total, kind)),
    ...writes
      .filter(({ isLoose }) => isLoose)
      .flatMap(({ least, most }) => [stepOf(total, most) - stepOf(total, least), unit]),
  ];
  const hasSlack = young + extra + stored > 0 || gains.some((gain) => gain !== 0);
  if (hasSlack && (!isAmount(total) || (unit === 0 && young + extra + stored > 0)))
    return undefined;
  return [sumOf(gains, (gain) => Math.min(0, gain)), sumOf(gains, (gain) => Math.max(0, gain))];
}

/** The least and the most that an equation's rest may be, by these groups of unsettled writes. */
function rangeOf(
  { slack, gains }: Equation,
  sizes: readonly number[],
  from = 0,
): readonly [number, number] {
  const all = gains.map((gain, group) => (group < from ? 0 : gain * (sizes[group] ?? 0)));
  return [
    slack[0] + sumOf(all, (it) => Math.min(0, it)),
    slack[1] + sumOf(all, (it) => Math.max(0, it)),
  ];
}

/** How many writes of each group are stored, if any numbers satisfy all equations. */
function solve(
  equations: readonly Equation[],
  sizes: readonly number[],
  stored: readonly number[] = [],
): readonly number[] | undefined {
  const isPossible = equations.every((equation) => {
    const { total, gains } = equation;
    const rest =
      equation.rest - sumOf([...stored.entries()], ([group, count]) => count * (gains[group] ?? 0));
    const [least, most] = rangeOf(equation, sizes, stored.length);
    return Math.max(least - rest, rest - most) <= toleranceOf(total, total.moved);
  });
  const size = sizes[stored.length];
  if (!isPossible || size === undefined) return isPossible ? stored : undefined;
  for (let count = size; count >= 0; count -= 1) {
    const found = solve(equations, sizes, [...stored, count]);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Takes the equations in turn. One that those before it rule out is a deviation. */
function deviationsIn(
  equations: readonly Equation[],
  sizes: readonly number[],
): readonly { readonly equation: Equation; readonly beyond: number }[] {
  const kept: Equation[] = [];
  const found: { equation: Equation; beyond: number }[] = [];
  let stored = sizes;
  for (const equation of equations) {
    const { table, total, rest, gains } = equation;
    const isKnown = ({
      equation: {
        table: other,
        total: { column },
      },
    }: (typeof found)[number]): boolean =>
      other === table && (column === undefined || column === total.column);
    if (found.some(isKnown)) continue;
    const solution = solve(sizes.length === 0 ? [equation] : [...kept, equation], sizes);
    const [least, most] = rangeOf(equation, sizes);
    const outside = rest - Math.min(most, Math.max(least, rest));
    const apart =
      rest - sumOf([...stored.entries()], ([group, count]) => count * (gains[group] ?? 0));
    if (solution === undefined) found.push({ equation, beyond: outside || apart });
    else kept.push(equation);
    stored = solution ?? stored;
  }
  return found;
}

/** A table keeps the rows that no write accounts for. One that varies gains a row with each write. */
function floorOf(table: Table, evidence: Evidence, whole: number): readonly Finding[] {
  const { others: total, allows, read, name } = table;
  if (total === undefined || table.exact.includes(total)) return [];
  const isUneven = total.steps === undefined && !evidence.tables.has(keyOf(read.name, name));
  const hasRowEach = isUneven && total.proofMoves.every(({ move, writes }) => move >= writes);
  const expected = hasRowEach && allows.lossMs === undefined ? whole : 0;
  const mayLose = isUneven
    ? allows.lossMs !== undefined
    : allows.lossMs === Number.POSITIVE_INFINITY;
  if (total.moved >= expected || mayLose) return [];
  return [
    { table, total, kind: "floor", moved: total.moved, expected, writes: 0, check: "durability" },
  ];
}

function writesOf(
  recorded: RecordedTotals,
  reads: readonly TotalsRead[],
  evidence: Evidence,
  settled: Findings["settled"],
): readonly Counted[] {
  const latest = recorded.tallies.slice(startOf(recorded) + 1).flatMap(({ writes }) => writes);
  const byId = new Map(latest.map(([id, acknowledged, sent]) => [id, { acknowledged, sent }]));
  const wholeLossMs = reads[0]?.allows?.wholeLossMs;
  return [...byId].map(([id, sent]) =>
    countedOf(sent, evidence.writes.get(id), settled.get(id), wholeLossMs),
  );
}

function restOf(
  total: Total,
  writes: readonly Counted[],
  recorded: RecordedTotals,
  stage: "least" | "promised",
): number {
  const requests = recorded.tallies.slice(startOf(recorded) + 1).flatMap((it) => it.requests);
  const ofRequests = sumOf(requests, ([kind, succeeded]) => succeeded * stepOf(total, kind));
  return total.moved - ofRequests - sumOf(writes, (write) => stepOf(total, write[stage]));
}

export function findingsOf(
  recorded: RecordedTotals,
  reads: readonly TotalsRead[],
  evidence: Evidence,
): Findings {
  const tables = tablesIn(recorded, reads);
  // Where a write's own rows differ, those say which write it is.
  const summed = tables.filter(
    ({ read, name }) => evidence.tables.get(keyOf(read.name, name)) !== false,
  );
  const strict = strictOf(summed).filter(({ isLate }) => !isLate);
  const outages = outagesOf(recorded, strict);
  const writes = writesOf(recorded, reads, evidence, outages.stages);
  const gainOf = (total: Total, { least, most }: Counted): number =>
    stepOf(total, most) - stepOf(total, least);
  const open = writes.filter(
    (it) =>
      !it.isLoose && summed.some(({ exact }) => exact.some((total) => gainOf(total, it) !== 0)),
  );
  const groups = [...groupBy(open, ({ least, most }) => `${least} ${most}`).values()];
  const equations = summed
    .flatMap((table) => table.exact.map((total) => ({ table, total })))
    .sort((left, right) => Number(Boolean(left.total.column)) - Number(Boolean(right.total.column)))
    .flatMap(({ table, total }): Equation | [] => {
      const slack = slackOf({ table, total }, writes, recorded);
      const gains = groups.map(([first]) => (first === undefined ? 0 : gainOf(total, first)));
      return slack === undefined
        ? []
        : { table, total, rest: restOf(total, writes, recorded, "least"), slack, gains };
    });
  const interrupted = writes.filter(isOpen).length;
  const deviations = deviationsIn(
    equations,
    groups.map(({ length }) => length),
  );
  const ofSums = deviations.map(({ equation: { table, total }, beyond }): Finding => {
    const unit = isAmount(total) ? unitOf(total, recorded) : 0;
    const count = unit === 0 ? 0 : Number((beyond / unit).toFixed(2));
    const isIntact = (other: Table): boolean =>
      other.isTouched && deviations.every(({ equation }) => equation.table !== other);
    const hasOtherParts =
      summed.some(isIntact) ||
      writes.some(({ stages, progress }) => stages.length <= progress.sent);
    const isPart =
      interrupted >= Math.max(1, Math.abs(count)) &&
      (hasOtherParts || total.column !== undefined || !Number.isInteger(count));
    const check = isPart ? "atomicity" : count > 0 ? "duplicates" : "durability";
    return {
      table,
      total,
      kind: "sum",
      moved: total.moved,
      expected: total.moved - beyond,
      writes: count,
      check,
    };
  });
  const mayLose = writes.some(({ least, promised }) => least < promised);
  const whole = writes.filter(({ least }) => least === recorded.requestCount).length;
  const findings = [...ofSums, ...tables.flatMap((table) => floorOf(table, evidence, whole))];
  const lackOf = (table: Table): number => {
    const total = mainOf(table, recorded);
    const isLoss = findings.every((it) => it.table !== table || it.check === "durability");
    const isFirm = !table.allows.partial || findings.some((it) => it.table === table);
    return total && isLoss && isFirm
      ? Math.ceil(
          Number(
            (-restOf(total, writes, recorded, "promised") / unitOf(total, recorded)).toFixed(2),
          ),
        )
      : 0;
  };
  return {
    recorded,
    tables,
    findings: findings.length > 0 || mayLose ? findings : ofOutage(outages.broken, tables),
    settled: outages.stages,
    unsettled: mayLose
      ? 0
      : open.filter((it) => strictOf(summed).some((total) => gainOf(total, it) !== 0)).length,
    acknowledged: writes.filter(({ progress }) => progress.acknowledged === recorded.requestCount)
      .length,
    interrupted,
    whole,
    missing: Math.max(0, ...summed.map(lackOf)),
  };
}

function ofOutage(
  broken: ReturnType<typeof outagesOf>["broken"],
  tables: readonly Table[],
): readonly Finding[] {
  const table = tables.find(({ exact }) => broken !== undefined && exact.includes(broken.total));
  if (broken === undefined || table === undefined) return [];
  return [
    {
      table,
      total: broken.total,
      kind: "outage",
      moved: broken.deviation,
      expected: 0,
      writes: 0,
      check: "atomicity",
    },
  ];
}
