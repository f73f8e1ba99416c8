/**
 * Arranges the runs of a scenario that varies settings, for the terminal, Markdown and the page. A
 * cell is the runs with one value of each setting. Every run counts in its cell, whatever its result.
 */
import { median } from "../../harness/check/shared/stats.ts";
import { worstVerdict } from "../../harness/check/verdict.ts";
import { KM_PER_MILE } from "../../harness/record/fibre.ts";
import type { Verdict, VerdictDocument } from "../../harness/record/types.ts";
import type { VariedSetting } from "../../harness/record/variation.ts";
import { figuresOf, hasCaveat, type RunFigures } from "./figures.ts";
import { counted, msFigure, whole } from "./format.ts";
import { groupBy, known, largest, sum } from "./lists.ts";
import type { NamedRun } from "./series.ts";

export interface Figure {
  readonly label: string;
  /** For a narrow column. */
  readonly short: string;
  /** Absent for a count, which is totalled over a cell's runs. */
  readonly unit?: "ms" | "blocks" | "times" | "requests";
  /** Stands for an infinite value. */
  readonly endless?: string;
  /** No emulator has a part in it. */
  readonly isReal?: true;
  /** Tables show only its median. */
  readonly hasNoRange?: true;
  /** It mostly changes with that other figure, which then leads the sentence. */
  readonly follows?: string;
  of(figures: RunFigures, run: VerdictDocument): number | null;
}

const LOST_WRITES: Figure = { label: "lost writes", short: "lost", of: (run) => run.lostWrites };

const HALF_DONE: Figure = {
  label: "half-done writes",
  short: "half-done",
  of: (_figures, run) => run.halfDoneWrites ?? null,
};

/** What a level of protection spares the clients. Unlike times, these need no real server. */
const LEVEL_COUNTS: readonly Figure[] = [
  LOST_WRITES,
  {
    label: "failed requests",
    short: "failed",
    of: (_figures, { operations, recovery }) =>
      recovery.length === 0 ? null : operations.fail + operations.info,
  },
  HALF_DONE,
  {
    label: "reset connections",
    short: "reset",
    of: (_figures, { system }) => system?.guest?.resetConnections ?? null,
  },
];

/** Without checkpoints or an emulator, it is the whole downtime. */
export const PAIR_TIME: Figure = {
  label: "the pair's own downtime",
  short: "pair",
  unit: "ms",
  endless: "no end",
  isReal: true,
  of({ downtimeMs }, { recovery, system }) {
    if (downtimeMs === Infinity) return downtimeMs;
    const ownMs = largest(recovery.map(({ pairMs = null }) => pairMs));
    return system?.guest?.isEmulated === true ? ownMs : (ownMs ?? downtimeMs);
  },
};

/** Half-done writes show only in a request file with several reads. */
export function levelCountsOf({ cells }: Experiment): readonly Figure[] {
  const hasReads = cells.some((cell) => spreadOf(cell, HALF_DONE) !== null);
  return LEVEL_COUNTS.filter((figure) => hasReads || figure !== HALF_DONE);
}

/** A VM image does not report how busy it is, so its downtime cannot be divided. */
export function hasPairTime({ cells }: Experiment): boolean {
  return cells.some(({ runs }) =>
    runs.some(({ recovery }) => recovery.some(({ pairMs }) => pairMs !== undefined)),
  );
}

export const FIGURES: readonly Figure[] = [
  {
    label: "downtime",
    short: "downtime",
    unit: "ms",
    endless: "no end",
    of: (run) => run.downtimeMs,
  },
  {
    label: "time to redundancy",
    short: "redundant",
    unit: "ms",
    endless: "never",
    of: (run) => run.redundancyMs,
  },
  {
    label: "losses of redundancy",
    short: "losses",
    unit: "times",
    follows: "time to redundancy",
    of: (run) => run.redundancyLosses,
  },
  { label: "peak divergence", short: "diverged", unit: "blocks", of: (run) => run.peakBlocks },
  LOST_WRITES,
  {
    label: "write latency",
    short: "write",
    unit: "ms",
    hasNoRange: true,
    of: (run) => run.writeP50Ms,
  },
  {
    label: "p99 under the fault",
    short: "p99",
    unit: "ms",
    endless: "no reply",
    follows: "downtime",
    of: (run) => run.faultWriteP99Ms,
  },
  {
    label: "failures under the fault",
    short: "failed",
    unit: "requests",
    follows: "downtime",
    of: (run) => run.failedRequests,
  },
  { label: "lag of the recovery site", short: "lag", unit: "ms", of: (run) => run.lagMs },
  { label: "false failovers", short: "false", of: (_figures, run) => run.falseFailovers },
];

const CELLS_NAMED_MAX = 6;

export interface ExperimentCell {
  /** In the order of the experiment's `names`. */
  readonly settings: readonly VariedSetting[];
  readonly verdict: Verdict;
  readonly runs: readonly VerdictDocument[];
}

export interface Experiment {
  readonly scenario: string;
  /** The settings that differ between the cells, in the order given. */
  readonly names: readonly string[];
  /** The settings that have one value. */
  readonly fixed: readonly VariedSetting[];
  readonly cells: readonly ExperimentCell[];
}

/** A figure over the runs of a cell that measured it. A wait that did not end is infinite. */
export interface Spread {
  readonly median: number;
  readonly min: number;
  readonly max: number;
  readonly total: number;
  readonly count: number;
}

/**
 * A scenario with a single cell is no experiment: its values are overrides. Nor is one whose cells
 * differ only in their request file, since those are not run to be compared.
 */
export function experimentsOf(runs: readonly NamedRun[]): readonly Experiment[] {
  const varied = runs
    .filter(({ verdict }) => verdict.vary !== undefined)
    .toSorted(
      (left, right) => (left.position ?? 0) - (right.position ?? 0) || byValues(left, right),
    )
    .map(({ verdict }) => verdict);
  const groups = groupBy(varied, ({ vary, bed }) =>
    JSON.stringify([vary?.scenario, bed, vary?.settings.map(({ name }) => name)]),
  );
  return [...groups.values()]
    .map(experimentOf)
    .filter(({ cells }) => cells[0]?.settings.some(({ isFile }) => isFile !== true));
}

/** Run folders without their summary do not say in which order the values were given. */
function byValues({ verdict: left }: NamedRun, { verdict: right }: NamedRun): number {
  const steps = (left.vary?.settings ?? []).map(({ value = 0, text }, index) => {
    const other = right.vary?.settings[index];
    return value - (other?.value ?? 0) || text.localeCompare(other?.text ?? "", "en");
  });
  return steps.find((step) => step !== 0) ?? left.seed - right.seed;
}

function experimentOf(all: readonly VerdictDocument[]): Experiment {
  const settings = groupBy(
    all.flatMap(({ vary }) => vary?.settings ?? []),
    ({ name }) => name,
  );
  const names = [...settings].flatMap(([name, values]) =>
    values.some(({ text }) => text !== values[0]?.text) ? name : [],
  );
  const cells = [...groupBy(all, ({ scenario }) => scenario).values()].map((runs) => ({
    settings: (runs[0]?.vary?.settings ?? [])
      .filter(({ name }) => names.includes(name))
      .map((setting) => inUnit(setting, settings.get(setting.name)?.[0]?.unit)),
    verdict: worstVerdict(runs.map(({ verdict }) => verdict)),
    runs,
  }));
  const { scenario = "", settings: ofFirst = [] } = all[0]?.vary ?? {};
  return { scenario, names, fixed: ofFirst.filter(({ name }) => !names.includes(name)), cells };
}

/** Only distances have two units. */
export function inUnit(setting: VariedSetting, unit: VariedSetting["unit"]): VariedSetting {
  const { value } = setting;
  if (value === undefined || unit === undefined || unit === setting.unit) return setting;
  const converted = unit === "km" ? value * KM_PER_MILE : value / KM_PER_MILE;
  return { ...setting, value: Number(converted.toFixed(3)), unit };
}

/** The runs that no experiment shows. */
export function outside<Run extends NamedRun>(
  experiments: readonly Experiment[],
  runs: readonly Run[],
): readonly Run[] {
  const shown = new Set(experiments.flatMap(({ cells }) => cells.flatMap((cell) => cell.runs)));
  return runs.filter(({ verdict }) => !shown.has(verdict));
}

export function figureIn(run: VerdictDocument, figure: Figure): number | null {
  return figure.of(figuresOf(run), run);
}

/** Null if no run measured it. */
export function spreadOf({ runs }: ExperimentCell, figure: Figure): Spread | null {
  const values = known(runs.map((run) => figureIn(run, figure))).toSorted((a, b) => a - b);
  const [min] = values;
  const max = values.at(-1);
  if (min === undefined || max === undefined) return null;
  return { median: median(values) ?? min, min, max, total: sum(values), count: values.length };
}

/** Without its unit. */
export function amountText(value: number, { unit, endless = "no end" }: Figure): string {
  if (!Number.isFinite(value)) return endless;
  return unit === "ms" ? msFigure(value) : whole(value);
}

export function isEmulated({ runs }: Pick<ExperimentCell, "runs">): boolean {
  return runs.some(({ system }) => system?.guest?.isEmulated === true);
}

/** Whether it runs a real program at several levels. */
export function comparesLevels({ names, cells }: Experiment): boolean {
  return (
    names.includes("level") && cells.some(({ runs }) => runs.some(({ system }) => system?.guest))
  );
}

/** The median or the total, and the range. The range is empty where it would add nothing. */
export function spreadTexts(
  cell: ExperimentCell,
  figure: Figure,
): readonly [middle: string, range: string] {
  const spread = spreadOf(cell, figure);
  if (spread === null) return ["-", ""];
  const mark = spread.count < cell.runs.length ? "?" : "";
  if (figure.unit === undefined) return [whole(spread.total) + mark, ""];
  const [middle, min, max] = [spread.median, spread.min, spread.max].map((value) =>
    amountText(value, figure),
  );
  const emulated = figure.unit === "ms" && !figure.isReal && isEmulated(cell) ? "*" : "";
  return [middle + emulated + mark, min === max || figure.hasNoRange ? "" : `${min}–${max}`];
}

/** Such as `231 (225–240)`. */
export function spreadText(cell: ExperimentCell, figure: Figure): string {
  const [middle, range] = spreadTexts(cell, figure);
  return range === "" ? middle : `${middle} (${range})`;
}

export function passedText({ runs }: ExperimentCell): string {
  return `${runs.filter(({ verdict }) => verdict === "pass").length}/${runs.length}`;
}

/** The downtime, counts above 0, and whatever differs between cells. A note has the others. */
export function shownFigures(experiment: Experiment): readonly Figure[] {
  const { cells } = experiment;
  const leading = comparesLevels(experiment)
    ? [...levelCountsOf(experiment), ...(hasPairTime(experiment) ? [PAIR_TIME] : [])]
    : [];
  const others = FIGURES.filter(({ short }) => leading.every((figure) => figure.short !== short));
  const telling = others.filter(
    (figure) =>
      figure.short === "downtime" ||
      new Set(cells.map((cell) => spreadText(cell, figure))).size > 1 ||
      (figure.unit === undefined && cells.some((cell) => (spreadOf(cell, figure)?.total ?? 0) > 0)),
  );
  return [...leading, ...telling];
}

function constantsNote(experiment: Experiment): string | false {
  const [cell] = experiment.cells;
  const shown = shownFigures(experiment);
  const texts = FIGURES.flatMap((figure) => {
    if (cell === undefined || shown.some(({ short }) => short === figure.short)) return [];
    const spread = spreadOf(cell, figure);
    if (spread === null) return figure.short === "lost" ? "lost writes not checked" : [];
    const unit = figure.unit === "ms" && Number.isFinite(spread.median) ? " ms" : "";
    return `${figure.label} ${spreadText(cell, figure)}${unit}`;
  });
  return texts.length > 0 && `In every cell: ${texts.join(", ")}.`;
}

function preElectionNote({ cells }: Experiment): string | false {
  const places = cells.flatMap(({ settings, runs }) => {
    const own = runs.filter(({ recovery }) => recovery.some(({ isPreElected }) => isPreElected));
    const values = settings.map(({ text }) => text).join(" and ");
    return own.length === 0 ? [] : `${values} (${counted(own.length, "run")})`;
  });
  const more = places.length > CELLS_NAMED_MAX ? " and others" : "";
  return (
    places.length > 0 &&
    `At ${places.slice(0, CELLS_NAMED_MAX).join(", ")}${more}, the pair was in sync but pre-elected: a crash of the elected host would have ended the service.`
  );
}

/** What a reader needs to know to interpret the figures. */
export function experimentNotes(experiment: Experiment): readonly string[] {
  const { cells } = experiment;
  const runs = cells.flatMap((cell) => cell.runs);
  const adapted = new Set(runs.flatMap(({ vary }) => vary?.adapted ?? []));
  const isPartial = cells.some((cell) =>
    FIGURES.some((figure) => spreadTexts(cell, figure)[0].endsWith("?")),
  );
  const overloaded = runs.filter((run) => hasCaveat(figuresOf(run), "overloaded machine")).length;
  const hasOwnRates = runs.every(({ vary }) => vary?.settings.every(({ unit }) => unit !== "/s"));
  const rates = new Set(runs.flatMap(({ rate }) => rate ?? []));
  return [
    cells.some(isEmulated) && '"*": emulated, and so not the time of a real server.',
    shownFigures(experiment).includes(PAIR_TIME) &&
      '"pair": the downtime until the VM ran again, or all of it below Level 3.',
    preElectionNote(experiment),
    constantsNote(experiment),
    comparesLevels(experiment) && "Failed requests and reset connections are totals of whole runs.",
    "Figures are the median and range of a cell's runs; lost writes and false failovers are totals. Write latency is the p50 before the first fault; p99 and failures are those under the worst fault. A false failover has no cause but a slow link or machine.",
    isPartial && '"?": some runs of the cell did not measure this.',
    adapted.has("times") &&
      "The scenario's faults were lengthened to outlast a slower failover, which adds to the time to redundancy.",
    adapted.has("expectations") &&
      "The built-in scenario's expectations describe its own steps, and were left out. All of its checks ran.",
    overloaded > 0 &&
      `The machine was overloaded in ${whole(overloaded)} of ${counted(runs.length, "run")}; times may be too high.`,
    hasOwnRates &&
      rates.size > 1 &&
      `The runs chose rates from ${Math.min(...rates)} to ${Math.max(...rates)} requests a second. Give --rate to compare them at one.`,
  ].filter((note) => note !== false);
}
