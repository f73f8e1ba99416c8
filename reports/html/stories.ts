/** The story of a failure on a run's page, with the log around its fault and the other such writes. */
import type { QuotedExchange, Story, StoryRead } from "../../harness/record/story.ts";
import { counted } from "../model/format.ts";
import { proposalsOf, titleOf } from "../model/stories.ts";
import { callout, command, folded, note, quoteList, table } from "./parts.ts";
import { type Content, type Html, html } from "./template.ts";

export function storySection(story: Story): Html {
  const { sent, timing, reads, remedy, others, otherCount } = story;
  const hidden = otherCount - others.length;
  return html`<section class="finding" aria-label="Finding of ${story.check}">${[
    html`<h2 class="fail">${titleOf(story)}</h2>`,
    sent.map(exchangeOf),
    timing && html`<p>${timing}</p>`,
    reads.map(exchangeOf),
    callout("unknown", "Remedy", remedy),
    proposalsOf(story).map(([text, lines]) => command(text, lines.join("\n"))),
    logOf(story),
    others.length > 0 &&
      folded(
        `${counted(otherCount, "more write")} like it`,
        table(
          ["Write", "State", "Time"],
          others.map(({ id, state, timing: time }) => [id, state, time]),
          "unlabelled",
        ),
        hidden > 0 && note(`The history has the other ${counted(hidden, "write")}.`),
      ),
  ]}</section>`;
}

function exchangeOf(exchange: QuotedExchange | StoryRead): Html {
  const read = "finding" in exchange ? exchange : undefined;
  const part = (label: string, text: string | undefined): Content =>
    text && html`<div><dt>${label}</dt><dd><code>${text}</code></dd></div>`;
  const finding =
    read && html` <span class="badge ${read.isWhole ? "pass" : "fail"}">${read.finding}</span>`;
  const parts = [
    part("Request", exchange.request),
    part("Reply", exchange.reply),
    part("Reply for another write, before the faults", read?.usualReply),
  ];
  return html`<div class="exchange"><h3>${exchange.name} <span class="muted">${exchange.at}</span>${finding}</h3>
${parts.some(Boolean) && html`<dl>${parts}</dl>`}${read?.differences?.map((text) => html`<p>${text}</p>`)}</div>`;
}

function logOf({ log }: Story): Content {
  const lines = log.map(({ source, text, isAfter }) => ({
    label: `${source}, ${isAfter ? "after" : "before"} the fault`,
    text,
  }));
  return lines.length > 0 && [html`<h3>Log around the fault</h3>`, quoteList(lines)];
}
