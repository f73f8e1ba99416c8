/** What the checks of a request file have covered, in full, on a run's page. */
import type { Coverage, CoveredRead, CoveredTable } from "../../harness/record/coverage.ts";
import { untouchedIn } from "../model/coverage.ts";
import { counted } from "../model/format.ts";
import { folded, note, section, table } from "./parts.ts";
import { type Content, type Html, html } from "./template.ts";

/** A longer list starts collapsed. */
const OPEN_TABLES_MAX = 12;
const OPEN_NAMES_MAX = 40;

export function coverageSection(coverage: Coverage | undefined): Content {
  if (coverage === undefined) return undefined;
  const requests = coverage.write.map(
    ({ request, at }) => html`<p><code>${request}</code> <span class="muted">${at}</span></p>`,
  );
  const reads = coverage.reads.map(readOf);
  return section(
    "What was covered",
    html`<div class="coverage"><h3>The write</h3>${requests}${reads}</div>`,
  );
}

function namesOf(names: readonly string[]): Content {
  return names.map((name, index) => html`${index > 0 && ", "}<code>${name}</code>`);
}

export function remark(label: string, names: readonly string[]): Content {
  if (names.length === 0) return undefined;
  if (names.length <= OPEN_NAMES_MAX) return html`<p>${label}: ${namesOf(names)}</p>`;
  return folded(`${label}: ${counted(names.length, "name")}`, html`<p>${namesOf(names)}</p>`);
}

function tablesOf(tables: readonly CoveredTable[]): Html {
  const rows = tables.map(({ name, isById, columns, varying }) => [
    namesOf([name]),
    isById ? "each write's id" : "totals",
    columns.length === 0 ? "none" : html`<span>${namesOf(columns)}</span>`,
    varying.length === 0 ? "none" : html`<span>${namesOf(varying)}</span>`,
  ]);
  const all = table(["Table", "Checked by", "Checked columns", "Need only stay filled"], rows);
  return tables.length <= OPEN_TABLES_MAX
    ? all
    : folded(counted(tables.length, "checked table"), all);
}

function readOf(read: CoveredRead): Content {
  const { name, at, tableCount, tables, totals, varying, changed, ignored } = read;
  const untouched = untouchedIn([read]);
  return [
    html`<h3>${name} <span class="muted">${at}</span></h3>`,
    tables.length > 0 && tablesOf(tables),
    tableCount === undefined && totals.length === 0 && html`<p>Its reply is checked.</p>`,
    remark("Checked totals", totals),
    untouched && note(`Not checked, except for lost rows: ${untouched}, which no write touches.`),
    remark("Changed, although no write touches them", changed),
    remark("Varying without a fault, so checked only for losses", varying),
    remark("Ignored", ignored),
  ];
}
