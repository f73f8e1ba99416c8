/** The HTML report's section that draws and lists the operations of a linearizability violation. */
import * as Plot from "@observablehq/plot";
import type { ConflictOperation, ConflictView } from "../model/conflicts.ts";
import { chart } from "./chart.ts";
import { note, section, table } from "./parts.ts";
import { type Content, type Html, html } from "./template.ts";

const COLOURS: Readonly<Record<ConflictOperation["role"], string>> = {
  "impossible result": "var(--red)",
  "conflicts with it": "var(--amber)",
  context: "var(--muted)",
};

export function conflictSection(conflicts: readonly ConflictView[]): Content {
  if (conflicts.length === 0) return null;
  return section(
    "Conflicting operations",
    note("Each bar runs from request to reply. The axis shows order, not duration."),
    conflicts.map(
      ({ key, reason, operations }, index) =>
        html`<details ${index === 0 && "open"}><summary>Key <code>${key}</code></summary>
<p>${reason}</p>${bars(operations)}${listing(operations)}</details>`,
    ),
  );
}

/** On a linear axis, operations of a millisecond that lie seconds apart would be invisible. */
function bars(operations: readonly ConflictOperation[]): Html {
  const instants = [...new Set(operations.flatMap(({ from, to }) => [from, to ?? from]))];
  instants.sort((left, right) => left - right);
  const rank = (at: number | null): number =>
    at === null ? instants.length : instants.indexOf(at);
  const spans = operations.map(({ op, from, to, text, role }) => {
    return { name: `#${op}`, from: rank(from), to: rank(to), text, colour: COLOURS[role] };
  });
  return chart("Order of the operations on this key", () => ({
    height: 22 * spans.length + 8,
    marginLeft: 64,
    marginTop: 4,
    marginBottom: 4,
    x: { axis: null, inset: 10 },
    y: { domain: spans.map(({ name }) => name), label: null, tickSize: 0, grid: true },
    marks: [
      Plot.barX(spans, {
        x1: "from",
        x2: "to",
        y: "name",
        fill: "colour",
        title: "text",
        inset: 2,
        insetRight: -3,
        rx: 3,
      }),
    ],
  }));
}

function listing(operations: readonly ConflictOperation[]): Html {
  const hasNodes = operations.some(({ node }) => node !== undefined);
  return table(
    [
      "Number",
      "Role",
      "Operation",
      "Client",
      ...(hasNodes ? ["Node"] : []),
      "Start (s)",
      "End (s)",
    ],
    operations.map(({ op, role, text, client, node, from, to }) => [
      `#${op}`,
      html`<strong style="color:${COLOURS[role]}">${role}</strong>`,
      html`<code>${text}</code>`,
      client,
      ...(hasNodes ? [node] : []),
      from.toFixed(6),
      to?.toFixed(6) ?? "unknown",
    ]),
  );
}
