/** Renders an experiment for the terminal: one row for each cell, in the order given. */
import { valuesText } from "../../harness/record/variation.ts";
import { whatChanged } from "../model/curves.ts";
import {
  type Experiment,
  experimentNotes,
  type Figure,
  passedText,
  shownFigures,
  spreadTexts,
} from "../model/experiment.ts";
import { sum } from "../model/lists.ts";
import { plainText } from "../support/escape.ts";
import { painter, type Screen, widthsOf, wrap } from "../support/screen.ts";
import { COLOURS } from "./verdict.ts";

type Row = readonly string[];

const GAP = "  ";
const UNSPLIT_MAX = 5;

export function experimentBlocks(experiment: Experiment, screen: Screen): readonly Row[] {
  const { scenario, names, fixed, cells } = experiment;
  const overrides = fixed.length === 0 ? "" : ` with ${valuesText(fixed)}`;
  const title = `${scenario}${overrides}, bed ${cells[0]?.runs[0]?.bed}, by ${names.join(" and ")}`;
  const lines = (text: string): Row => wrap(plainText(text), screen.width);
  return [
    lines(title),
    tableLines(experiment, shownFigures(experiment), screen),
    lines(whatChanged(experiment)),
    experimentNotes(experiment).flatMap(lines),
  ];
}

/**
 * The widest form that fits. A narrow screen drops the settings' names, then moves the ranges down,
 * and then gets two tables.
 */
function tableLines(experiment: Experiment, shown: readonly Figure[], screen: Screen): Row {
  const narrowest = rowsOf(experiment, shown, { hasNames: false, isStacked: true });
  const forms = [
    rowsOf(experiment, shown, { hasNames: true, isStacked: false }),
    rowsOf(experiment, shown, { hasNames: false, isStacked: false }),
    rowsOf(experiment, shown, { hasNames: true, isStacked: true }),
  ];
  const fits = (form: readonly Row[]): boolean =>
    sum(widthsOf(form).map((width) => width + GAP.length)) - GAP.length <= screen.width;
  if (!fits(narrowest) && shown.length > UNSPLIT_MAX) {
    const half = Math.floor(shown.length / 2);
    const first = tableLines(experiment, shown.slice(0, half), screen);
    return [...first, "", ...tableLines(experiment, shown.slice(half), screen)];
  }
  const rows = forms.find(fits) ?? narrowest;
  const widths = widthsOf(rows);
  const settings = experiment.names.length;
  const verdicts = experiment.cells.map(({ verdict }) => verdict).values();
  return rows.map((row, index) => {
    const texts = row.map((text, column) =>
      column < settings ? text.padEnd(widths[column] ?? 0) : text.padStart(widths[column] ?? 0),
    );
    const verdict = index > 1 && row[settings] !== "" ? verdicts.next().value : undefined;
    if (verdict !== undefined)
      texts[settings] = painter(screen)(COLOURS[verdict], texts[settings] ?? "");
    return texts.join(GAP).trimEnd();
  });
}

const withoutSeparators = (text: string): string => text.replaceAll(",", "");

/** Two rows of headings, then the cells. */
function rowsOf(
  { names, cells }: Experiment,
  shown: readonly Figure[],
  { hasNames, isStacked }: { readonly hasNames: boolean; readonly isStacked: boolean },
): readonly Row[] {
  const blank = names.map(() => "");
  const body = cells.flatMap((cell) => {
    const head = [...cell.settings.map(({ text }) => plainText(text)), passedText(cell)];
    const figures = shown.map((figure) => spreadTexts(cell, figure).map(withoutSeparators));
    const beside = figures.map(([middle = "", range]) => (range ? `${middle} (${range})` : middle));
    if (!isStacked) return [[...head, ...beside]];
    const ranges = figures.map(([, range = ""]) => range);
    const first = [...head, ...figures.map(([middle = ""]) => middle)];
    return ranges.join("") === "" ? [first] : [first, [...blank, "", ...ranges]];
  });
  return [
    [...blank, "pass", ...shown.map(({ short }) => short)],
    [...(hasNames ? names.map(plainText) : blank), "", ...shown.map(({ unit = "" }) => unit)],
    ...body,
  ];
}
