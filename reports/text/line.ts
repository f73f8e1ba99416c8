/** Renders the verdict and figures of one run for the terminal, in full or in brief. */
import { protectionLevelOf } from "../../harness/record/level.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { FAULTLINE, quoted } from "../../harness/support/command-line.ts";
import { coverageFacts } from "../model/coverage.ts";
import { type Fact, factText } from "../model/fact.ts";
import { mayExplainFailure } from "../model/routine.ts";
import { type SummaryView, summaryView } from "../model/summary.ts";
import { plainLines, plainText } from "../support/escape.ts";
import { painter, paragraphs, type Screen, wrap } from "../support/screen.ts";
import { failureFigures } from "./failure-figures.ts";
import { quoteLines } from "./quotes.ts";
import { storyBlock } from "./stories.ts";
import { COLOURS, verdictWord } from "./verdict.ts";

const INDENT = "  ";
const LABEL_WIDTH = 15;
const FAULTS_IN_BRIEF = 2;
const TROUBLESHOOTING = "see docs/guides/troubleshooting.md";

type Lines = readonly string[];

/** Asks for the short form, which fits on one screen. */
export interface Brief {
  /** The run folder, as the user would type it. */
  readonly folder: string;
}

/** No line is wider than the screen unless it holds one long word or a quoted command. */
export function renderVerdict(document: VerdictDocument, screen: Screen, brief?: Brief): string {
  const view = summaryView(document);
  const shown = (facts: readonly Fact[]): Lines =>
    rows(brief === undefined ? facts : facts.filter(({ isMinor }) => !isMinor), screen);
  const { recoveries, worst } = view;
  const isShort = brief !== undefined || document.failovers !== undefined;
  const isCut = isShort && recoveries.length > (document.failovers ? 1 : FAULTS_IN_BRIEF);
  const hasMoves = recoveries.length > (document.failovers?.each.length ?? recoveries.length);
  const all = `${recoveries.length}${hasMoves ? " failovers and moves" : ""}`;
  const among = isCut && worst !== null ? `, the worst of ${all}` : "";
  // The problems already state each gate (a limit on a figure) that failed.
  const gates = view.gates.filter(({ tone }) => brief === undefined || tone !== "fail");
  const first = worst ?? recoveries[0];
  const figures = [
    ...(first === undefined ? [] : [...first.shares, first.downtime]),
    ...view.glance,
  ];
  const faults = isCut && worst !== null ? [worst] : recoveries;
  // With one fault, the first figures have its downtime, and may have its replies.
  const isRepeated = ({ label, value }: Fact): boolean =>
    faults.length === 1 && figures.some((fact) => fact.label === label || fact.detail === value);
  const hasReplay = brief === undefined || document.verdict !== "pass";
  const ofFaults = faults.map(({ fault, facts }) => [
    { label: "fault", value: fault + among },
    ...facts.filter((fact) => !isRepeated(fact)),
  ]);
  const covered = rows(coverageFacts(document.coverage), screen);
  const commands = [
    ...(brief === undefined ? [] : nextRow(document, brief, screen)),
    ...(hasReplay ? commandRow("replay", view.replay, screen) : []),
  ];
  if (brief !== undefined && document.verdict === "fail" && protectionLevelOf(document) !== null) {
    const ofWorst =
      ofFaults[
        Math.max(
          0,
          faults.findIndex(({ fault }) => fault === worst?.fault),
        )
      ] ?? [];
    const all = [...figures, ...view.failovers, ...ofWorst, ...view.vms];
    const isWarning = ({ label }: Fact): boolean => label === "warning";
    const candidates = all.filter((fact) => !isWarning(fact) && (!fact.isMinor || fact.tone));
    return paragraphs([
      ...reason(document, view, screen),
      covered,
      shown([...view.warnings.filter(mayExplainFailure), ...all.filter(isWarning)]),
      rows(
        failureFigures(candidates, document, (fact) => rows([fact], screen).length),
        screen,
      ),
      [...shown(view.details.filter(({ label }) => label === "not judged")), ...commands],
    ]);
  }
  return paragraphs([
    ...reason(document, view, screen),
    shown([...figures, ...gates]),
    covered,
    shown(view.failovers),
    shown(view.warnings),
    ...ofFaults.map(shown),
    shown(view.vms),
    [...shown([...view.tested, ...view.details]), ...commands],
  ]);
}

/** After a failure, the command that shows what led to it. */
function nextRow({ verdict }: VerdictDocument, { folder }: Brief, screen: Screen): Lines {
  if (verdict === "fail")
    return commandRow("next", `${FAULTLINE} report ${quoted(folder)}`, screen);
  const value =
    verdict === "pass"
      ? "--verbose shows every check and figure, and the replay command"
      : TROUBLESHOOTING;
  return rows([{ label: verdict === "pass" ? "more" : "next", value }], screen);
}

/** The verdict and the checks that did not pass, without figures. */
export function renderReason(document: VerdictDocument, screen: Screen): string {
  return paragraphs(reason(document, summaryView(document), screen));
}

function reason(
  { verdict, scenario, stories = [] }: VerdictDocument,
  view: SummaryView,
  screen: Screen,
): Lines[] {
  const word = verdictWord(verdict, screen);
  return [
    [`${word}  ${plainText(`${scenario}  ${view.setting}`)}`],
    ...stories.map((story) => storyBlock(story, screen)),
    rows(view.problems, screen),
    quoteLines(view.quotes, screen),
  ];
}

/** One line if it can be. Otherwise lines end with a backslash, so that they paste as one command. */
export function commandRow(label: string, stored: string, screen: Screen): Lines {
  const command = plainText(stored.replace(FAULTLINE, screen.program ?? FAULTLINE));
  const margin = 2 * INDENT.length;
  const beside = rows([{ label, value: command }], screen);
  if (beside.length === 1) return beside;
  const end = " \\";
  // A backslash does not continue a line inside single quotes.
  const isWhole = command.includes("'") || command.length + margin <= screen.width;
  const lines = isWhole ? [command] : wrap(command, screen.width - margin - end.length);
  return [
    INDENT + painter(screen)("dim", label),
    ...lines.map(
      (line, index) => " ".repeat(margin) + line + (index < lines.length - 1 ? end : ""),
    ),
  ];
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
