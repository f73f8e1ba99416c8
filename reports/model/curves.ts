/** Arranges an experiment's cells as curves against one setting, and says what changed along them. */
import type { VariedSetting } from "../../harness/record/variation.ts";
import { valuesText } from "../../harness/record/variation.ts";
import {
  amountText,
  comparesLevels,
  type Experiment,
  type ExperimentCell,
  FIGURES,
  type Figure,
  hasPairTime,
  levelCountsOf,
  PAIR_TIME,
  type Spread,
  spreadOf,
  spreadText,
} from "./experiment.ts";
import { groupBy } from "./lists.ts";

export interface CurvePoint {
  readonly setting: VariedSetting;
  readonly cell: ExperimentCell;
}

/** The cells that share the values of the other settings, such as `level=2`. */
export interface Curve {
  /** Empty if there is no other setting. */
  readonly label: string;
  readonly points: readonly CurvePoint[];
}

export interface Curves {
  /** The setting on the axis: the one with the most numbers, or else the first. */
  readonly name: string;
  readonly isNumeric: boolean;
  readonly curves: readonly Curve[];
}

const LIST = new Intl.ListFormat("en-GB");
/** More would not read as a sentence. */
const CURVES_NAMED_MAX = 3;

export function curvesOf(experiment: Experiment): Curves {
  const counts = experiment.names.map((_name, index) => {
    const texts = experiment.cells.map(({ settings }) => settings[index]?.text);
    return hasNumbers(experiment, index) ? new Set(texts).size : 0;
  });
  return curvesAgainst(experiment, Math.max(0, counts.indexOf(Math.max(...counts))));
}

function hasNumbers({ cells }: Experiment, index: number): boolean {
  return cells.every(({ settings }) => settings[index]?.value !== undefined);
}

function curvesAgainst(experiment: Experiment, axis: number): Curves {
  const { names, cells } = experiment;
  const isNumeric = hasNumbers(experiment, axis);
  const groups = groupBy(cells, ({ settings }) => valuesText(settings.toSpliced(axis, 1)));
  const curves = [...groups].map(([label, own]) => {
    const points = own.flatMap((cell) =>
      cell.settings.slice(axis, axis + 1).map((setting) => ({ setting, cell })),
    );
    if (isNumeric)
      points.sort((left, right) => (left.setting.value ?? 0) - (right.setting.value ?? 0));
    return { label, points };
  });
  return { name: names[axis] ?? "", isNumeric, curves };
}

interface Reading {
  readonly text: string;
  /** The median, or the total of a count. */
  readonly value: number;
  readonly spread: Spread;
}

interface Change {
  readonly label: string;
  readonly from: Reading;
  readonly to: Reading;
  /** The difference as a share of the larger value. */
  readonly share: number;
}

/**
 * One sentence on the figure that changed most, with any setting. It also names the other figures
 * that changed with that setting.
 */
export function whatChanged(experiment: Experiment): string {
  if (comparesLevels(experiment)) return describeLevels(experiment);
  const changed = experiment.names
    .map((_name, axis) => curvesAgainst(experiment, axis))
    .flatMap(({ name, curves }) =>
      FIGURES.map((figure) => ({
        name,
        figure,
        changes: changesAlong(curves, figure),
      })),
    )
    .filter(({ changes }) => changes.length > 0);
  // A lost write or a false failover matters more than any time.
  const weightOf = ({ figure, changes }: (typeof changed)[number]): number => {
    if (changed.some((other) => other.figure.label === figure.follows)) return 0;
    return (figure.unit === undefined ? 1 : 0) + Math.max(...changes.map(({ share }) => share));
  };
  const [main, ...smaller] = changed.toSorted((left, right) => weightOf(right) - weightOf(left));
  if (main === undefined) return describeNoChange(experiment);
  const { name } = main;
  const others = smaller.filter((other) => other.name === name);
  const largest = main.changes
    .toSorted((left, right) => right.share - left.share)
    .slice(0, CURVES_NAMED_MAX);
  const shown = main.changes.filter((change) => largest.includes(change));
  const parts = shown.map((change, index) => {
    const verb = verbOf(change) === verbOf(shown[index - 1]) ? "" : `${verbOf(change)} `;
    return verb + changeText(change, main.figure, index === 0 ? `${name}=` : "");
  });
  const { label, unit } = main.figure;
  const subject = unit === undefined ? `The number of ${label}` : `Median ${label}`;
  // Single runs have no spread, so any two of them differ.
  const isSingle = shown.some(({ from, to }) => from.spread.count === 1 && to.spread.count === 1);
  if (isSingle) return `${subject} ${LIST.format(parts)}, in one run each.`;
  const rest =
    others.length === 0
      ? ""
      : `; ${LIST.format(others.map(({ figure }) => figure.label))} changed too`;
  return `${subject} ${LIST.format(parts)}${rest}.`;
}

function describeLevels(experiment: Experiment): string {
  const { cells } = experiment;
  const byLevel = groupBy(
    cells.flatMap(({ runs }) => runs),
    ({ level }) => String(level),
  );
  const sentences = [...byLevel].map(([level, runs]) => {
    const cell = { settings: [], verdict: "pass", runs } as const;
    const totals = levelCountsOf(experiment).map((figure) => {
      const total = spreadText(cell, figure);
      if (total === "-") return `no count of ${figure.label}`;
      return `${total} ${total === "1" ? figure.label.slice(0, -1) : figure.label}`;
    });
    const pairMs = hasPairTime(experiment) ? spreadOf(cell, PAIR_TIME)?.median : undefined;
    const isMeasured = pairMs !== undefined && Number.isFinite(pairMs);
    const time = isMeasured ? `; the pair was down for ${amountText(pairMs, PAIR_TIME)} ms` : "";
    return `Level ${level} had ${LIST.format(totals)}${time}.`;
  });
  return sentences.join(" ");
}

/** A cell whose runs never reached their fault shows nothing about a change. */
function describeNoChange({ names, cells }: Experiment): string {
  const empty = cells.filter(({ runs }) => runs.every(({ recovery }) => recovery.length === 0));
  if (empty.length === 0)
    return `No figure changed with ${names.join(" or ")} by more than it did between the runs of one cell.`;
  return `${empty.length} of ${cells.length} cells measured no fault, so the effect of ${LIST.format(names)} is not known.`;
}

/** Curves that change alike share one entry, which needs no label if they all do. */
function changesAlong(curves: readonly Curve[], figure: Figure): readonly Change[] {
  const changes = curves.flatMap((curve) => changeAlong(curve, figure) ?? []);
  const alike = groupBy(changes, (change) => changeText({ ...change, label: "" }, figure, ""));
  return [...alike.values()].flatMap((group) => {
    const named = group.slice(0, CURVES_NAMED_MAX).map(({ label }) => label);
    const label = group.length === curves.length ? "" : named.join("; ");
    return group.slice(0, 1).map((change) => ({ ...change, label }));
  });
}

/** From the lowest cell to the highest, in the order of the axis. Null if their runs overlap. */
function changeAlong({ label, points }: Curve, figure: Figure): Change | null {
  const readings = points.flatMap(({ setting, cell }): readonly Reading[] => {
    const spread = spreadOf(cell, figure);
    if (spread === null) return [];
    return [
      {
        text: setting.text,
        value: figure.unit === undefined ? spread.total : spread.median,
        spread,
      },
    ];
  });
  const values = readings.map(({ value }) => value);
  // Of equal readings, those next to the change show where it begins and ends.
  const least = Math.min(...values);
  const most = Math.max(...values);
  const isRising = values.indexOf(least) < values.indexOf(most);
  const end = values.indexOf(isRising ? most : least);
  const start = values.lastIndexOf(isRising ? least : most, end);
  const low = readings[isRising ? start : end];
  const high = readings[isRising ? end : start];
  if (low === undefined || high === undefined) return null;
  if (amountText(low.value, figure) === amountText(high.value, figure)) return null;
  // A count changes if it occurs in one cell and not in the other, even in a single run.
  const isNew = figure.unit === undefined && low.value === 0;
  if (!isNew && high.spread.min <= low.spread.max) return null;
  const [from, to] = isRising ? [low, high] : [high, low];
  return { label, from, to, share: 1 - low.value / high.value };
}

function verbOf(change: Change | undefined): string | undefined {
  return change && (change.to.value > change.from.value ? "rose" : "fell");
}

function changeText({ label, from, to }: Change, figure: Figure, prefix: string): string {
  const amount = ({ value }: Reading): string => {
    const hasUnit = figure.unit !== undefined && Number.isFinite(value);
    return hasUnit ? `${amountText(value, figure)} ${figure.unit}` : amountText(value, figure);
  };
  const curve = label === "" ? "" : ` (${label})`;
  return `from ${amount(from)} at ${prefix}${from.text} to ${amount(to)} at ${to.text}${curve}`;
}
