/**
 * The HTML sections for a test of a user's compose file. The service table has a row for each
 * service and a column for each fault, so each cell shows one fault on one service. A cell is "not
 * exercised" if no request depended on that service. The call map shows which service called which.
 */
import type { Call, VerdictDocument } from "../../harness/record/types.ts";
import { storedCommand } from "../../harness/support/command-line.ts";
import { figuresOf } from "../model/figures.ts";
import { clipped } from "../model/format.ts";
import { quoteViews } from "../model/quotes.ts";
import { MEASURES, type ServiceTable, type TableCell } from "../model/service-table.ts";
import { badge, callout, command, note, quoteList, section, table } from "./parts.ts";
import { type Content, type Html, html } from "./template.ts";

/** Wraps content in a link to a run's page, if it has one. */
export type LinkToRun = (run: VerdictDocument | undefined, content: Content) => Content;

/** Unit: CSS pixels. One node is on each line, so that no arrow crosses a node. */
const MAP = { nodeWidth: 130, nodeHeight: 28, line: 56, lane: 46 };
const NAME_MAX = 17;

export function findingsOf({ findings }: ServiceTable, link: LinkToRun): Content {
  return findings.map(({ run, title, isRecovered }) => [
    isRecovered
      ? callout("unknown", "finding", link(run, title))
      : callout(run.verdict, run.verdict, [
          link(run, title),
          figuresOf(run).reasons.map((why) => html`<br>${clipped(why, 500)}`),
        ]),
    quoteList(quoteViews(run)),
    command("Repeat", storedCommand(run.replay)),
  ]);
}

export function tableSection({ grids, notes }: ServiceTable, link: LinkToRun): Html {
  const drawn = grids.map(({ columns, rows }) => {
    const body = rows.map(({ service, cells }) => [
      html`<strong class="prose">${service}</strong>`,
      ...cells.map((cell) =>
        cell === null || cell === "not run" ? note(cell ?? "-") : cellView(cell, link),
      ),
    ]);
    return html`<div class="cells">${table(["service", ...columns], body)}</div>`;
  });
  return section("Services against faults", drawn, notes.map(note));
}

function cellView({ run, result, isIntermittent, measures }: TableCell, link: LinkToRun): Content {
  const tone = result === "not exercised" || result === "slower" ? "unknown" : result;
  const lines = MEASURES.filter((name) => measures[name].length > 0).map(
    (name) =>
      html`<dt>${name}</dt><dd>${measures[name].map((line) => html`<div>${line}</div>`)}</dd>`,
  );
  return [
    link(run, badge(tone, result.toUpperCase())),
    isIntermittent && html` <small class="fail">intermittent</small>`,
    result !== "not exercised" && html`<dl>${lines}</dl>`,
  ];
}

/** Nothing without calls. */
export function callMap(calls: readonly Call[] = []): Content {
  if (calls.length === 0) return null;
  const rows = calls.map((call) => [call.from, call.to, labelOf(call) || "background only"]);
  return section(
    "Who called whom",
    note(
      "Seen before the faults. A number is the round trips that one request adds to a link, with TCP handshakes. A dashed link has only background traffic.",
    ),
    html`<div class="columns"><div class="scroll" tabindex="0">${drawing(calls)}</div>
${table(["Caller", "Called", "Round trips per request"], rows)}</div>`,
  );
}

function labelOf({ isExercised, roundTrips }: Call): string {
  if (!isExercised) return "";
  return roundTrips < 0.1 ? "<0.1" : roundTrips.toFixed(1);
}

/** Orders the map's nodes from the clients outwards, along the calls that requests caused. */
function nodesOf(calls: readonly Call[]): readonly string[] {
  const nodes = new Set(calls.flatMap(({ from }) => (/^clients-[ab]$/.test(from) ? from : [])));
  for (const node of nodes)
    for (const { from, to, isExercised } of calls)
      if (isExercised && (from === node || to === node)) nodes.add(from).add(to);
  return [...new Set([...nodes, ...calls.flatMap(({ from, to }) => [from, to])])];
}

function drawing(calls: readonly Call[]): Html {
  const { nodeWidth, nodeHeight, line, lane } = MAP;
  const nodes = nodesOf(calls);
  const yOf = (node: string): number => nodes.indexOf(node) * line + nodeHeight / 2 + 1;
  // Two nodes that call each other need two lanes.
  const reachOf = ({ from, to }: Call): number =>
    (lane * Math.abs(yOf(to) - yOf(from))) / line + (yOf(to) < yOf(from) ? 0.7 * lane : 0);
  const arrows = calls.map((call) => {
    const from = yOf(call.from);
    const to = yOf(call.to);
    const x = nodeWidth + reachOf(call);
    const shift = 6 * Math.sign(to - from);
    const start = from + shift;
    const end = to - shift;
    return html`<g class="${call.isExercised ? "used" : "idle"}">
<path d="M${nodeWidth + 1},${start} C${x},${start} ${x},${end} ${nodeWidth + 9},${end}"/>
<polygon points="${nodeWidth + 2},${end} ${nodeWidth + 11},${end - 4} ${nodeWidth + 11},${end + 4}"/></g>`;
  });
  // The labels are drawn last, each on a patch that hides the arrows behind it.
  const labels = calls.filter(labelOf).map((call) => {
    const x = nodeWidth + 0.75 * reachOf(call);
    const y = (yOf(call.from) + yOf(call.to)) / 2;
    return html`<g class="label"><rect x="${x - 14}" y="${y - 8}" width="28" height="16" rx="4"/>
<text x="${x}" y="${y}">${labelOf(call)}</text></g>`;
  });
  const boxes = nodes.map(
    (node) => html`<g><title>${node}</title>
<rect x="1" y="${yOf(node) - nodeHeight / 2}" width="${nodeWidth}" height="${nodeHeight}" rx="6"/>
<text x="10" y="${yOf(node)}">${clipped(node, NAME_MAX)}</text></g>`,
  );
  const width = nodeWidth + 0.75 * Math.max(...calls.map(reachOf)) + 50;
  const height = (nodes.length - 1) * line + nodeHeight + 2;
  return html`<svg class="calls" role="img" aria-label="Who called whom" width="${width}" height="${height}">${arrows}${labels}${boxes}</svg>`;
}
