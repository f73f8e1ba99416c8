/** Building blocks shared by all report pages. Their styles are in assets/page.css. */
import type { Verdict } from "../../harness/record/types.ts";
import type { Fact } from "../model/fact.ts";
import type { QuoteView } from "../model/quotes.ts";
import { type Content, type Html, html } from "./template.ts";

export function badge(verdict: Verdict, text: string = verdict.toUpperCase()): Html {
  return html`<span class="badge ${verdict}">${text}</span>`;
}

export function header(title: Content, subtitle: Content): Html {
  return html`<header><h1>${title}</h1><p class="muted">${subtitle}</p></header>`;
}

export function section(title: string, ...body: readonly Content[]): Html {
  return html`<section aria-label="${title}"><h2>${title}</h2>${body}</section>`;
}

export function note(text: Content): Html {
  return html`<p class="muted">${text}</p>`;
}

export function folded(title: string, ...body: readonly Content[]): Html {
  return html`<details><summary>${title}</summary>${body}</details>`;
}

/** Keeps the layout of the lines after the first, such as the diff of an assertion. */
export function withLines(text: string): Content {
  const [first, ...rest] = text.split("\n");
  return [first, rest.length > 0 && html`<code class="lines">${rest.join("\n")}</code>`];
}

export function callout(tone: Verdict, title: string, text: Content): Html {
  return html`<p class="callout ${tone}"><strong>${title}</strong> ${text}</p>`;
}

/** Failed replies and log lines of the tested application. Consecutive quotes share a label. */
export function quoteList(quotes: readonly QuoteView[]): Content {
  const items = quotes.map(({ label, text }, index) => [
    label !== quotes[index - 1]?.label && html`<dt>${label}</dt>`,
    html`<dd><code>${text}</code></dd>`,
  ]);
  return quotes.length > 0 && html`<dl class="quotes">${items}</dl>`;
}

/** A row of headline figures. */
export function cards(figures: readonly Fact[]): Html {
  const items = figures.map(
    ({ label, value, detail, brief = detail, tone }) =>
      html`<div><dt>${label}</dt><dd class="value ${tone}">${value}</dd><dd>${brief}</dd></div>`,
  );
  return html`<dl class="cards">${items}</dl>`;
}

/**
 * On a phone each row wraps, so that no column is cut off. Its cells then repeat their headings,
 * unless they are `unlabelled`.
 */
export function table(
  head: readonly Content[],
  rows: readonly (readonly Content[])[],
  cells: "labelled" | "unlabelled" = "labelled",
): Html {
  const labels = head.map(
    (title) => cells === "labelled" && typeof title === "string" && html` data-label="${title}"`,
  );
  const body = rows.map(
    (row) => html`<tr>${row.map((cell, column) => html`<td${labels[column]}>${cell}</td>`)}</tr>\n`,
  );
  return html`<div class="scroll" tabindex="0"><table>
<thead><tr>${head.map((cell) => html`<th>${cell}</th>`)}</tr></thead>
<tbody>${body}</tbody></table></div>`;
}

/** Adds a search box that filters the rows of a table. */
export function searchable(label: string, rows: Html): Html {
  return html`<div class="searchable"><p class="needs-script">
<input type="search" aria-label="${label}" placeholder="${label}"> <output class="muted"></output>
</p>${rows}</div>`;
}

/** A shell command with a copy button. */
export function command(label: string, text: string): Html {
  return html`<div class="command"><span class="muted">${label}</span><code>${text}</code>
<button type="button" class="needs-script">Copy</button></div>`;
}

/** `colour` is a CSS colour, such as `var(--blue)`. */
export function legend(entries: readonly { label: string; colour: string }[]): Html {
  const items = entries.map(
    ({ label, colour }) => html`<li><i style="background:${colour}"></i>${label}</li>`,
  );
  return html`<ul class="legend">${items}</ul>`;
}
