/** The result of one run on a terminal. */
import type { VerdictDocument } from "../../harness/record/types.ts";
import { type Fact, factText } from "../model/fact.ts";
import { type SummaryView, summaryView } from "../model/summary.ts";
import { plainLines, plainText } from "../support/escape.ts";
import { painter, type Screen, wrap } from "../support/screen.ts";
import { COLOURS, verdictWord } from "./verdict.ts";

const INDENT = "  ";
const LABEL_WIDTH = 15;

type Lines = readonly string[];

/** No line is wider than the screen unless it holds one long word or a quoted command. */
export function renderVerdict(document: VerdictDocument, screen: Screen): string {
  const view = summaryView(document);
  return paragraphs([
    ...reason(document, view, screen),
    rows(view.warnings, screen),
    ...view.recoveries.map(({ fault, facts }) =>
      rows([{ label: "fault", value: fault }, ...facts], screen),
    ),
    rows(view.vms, screen),
    rows(view.gates, screen),
    [...rows([...view.headline, ...view.details], screen), ...replayRow(view.replay, screen)],
  ]);
}

/** The verdict and the checks that did not pass, without figures. */
export function renderReason(document: VerdictDocument, screen: Screen): string {
  return paragraphs(reason(document, summaryView(document), screen));
}

function reason(
  { verdict, scenario }: VerdictDocument,
  view: SummaryView,
  screen: Screen,
): Lines[] {
  const word = verdictWord(verdict, screen);
  return [[`${word}  ${plainText(`${scenario}  ${view.setting}`)}`], rows(view.problems, screen)];
}

/** Continues lines with a backslash, so that they paste as one command. */
function replayRow(command: string, screen: Screen): Lines {
  const end = " \\";
  // A backslash does not continue a line inside single quotes.
  const width = command.includes("'") ? Number.POSITIVE_INFINITY : screen.width - end.length;
  const lines = rows([{ label: "replay", value: command }], { ...screen, width });
  return lines.map((line, index) => (index < lines.length - 1 ? line + end : line));
}

function rows(facts: readonly Fact[], screen: Screen): Lines {
  const paint = painter(screen);
  return facts.flatMap((fact) => {
    const label = plainText(fact.label);
    const margin = INDENT + " ".repeat(label.length < LABEL_WIDTH ? LABEL_WIDTH : label.length + 2);
    const head = INDENT + paint(fact.tone === undefined ? "dim" : COLOURS[fact.tone], label);
    const text = plainLines(factText(fact));
    return wrapFigures(text, screen.width - margin.length).map((line, index) =>
      index === 0 ? head + margin.slice(INDENT.length + label.length) + line : margin + line,
    );
  });
}

/** Keeps each number on the same line as its unit. `text` must be free of NUL characters. */
function wrapFigures(text: string, width: number): Lines {
  const glued = text.replace(/(?<=\d) (?=m?s\b|%)/g, "\0");
  return wrap(glued, width).map((line) => line.replaceAll("\0", " "));
}

function paragraphs(blocks: readonly Lines[]): string {
  const texts = blocks.filter((lines) => lines.length > 0).map((lines) => lines.join("\n"));
  return `${texts.join("\n\n")}\n`;
}
