/** The HTML report's Events section: a run's events as sentences, beside the servers' logs. */
import { clipped, seconds, whole } from "../model/format.ts";
import { mostImportant, type Timeline } from "../model/timeline.ts";
import type { Row } from "../trace/rows.ts";
import { note, searchable, section, table } from "./parts.ts";
import { type Content, type Html, html } from "./template.ts";

const EVENT_TONES = {
  trouble: "fail",
  fault: "unknown",
  command: "unknown",
  heal: "pass",
} as const;
const EVENT_LENGTH_MAX = 500;

/** @param record the run folder */
export function eventSection(timeline: Timeline, limit: number, record: string): Content {
  const { story, log, serverLogs } = timeline;
  if (log.length === 0) return null;
  const sentences = mostImportant(story, limit).map((row) => [timeOf(row), eventText(row)]);
  const told = html`<div class="story">${table(["Time (s)", "What happened"], sentences, "unlabelled")}</div>`;
  const detail = html`<details><summary>All recorded events</summary>${allEvents(log, limit)}</details>`;
  if (serverLogs.length === 0) return section("Events", told, detail);
  return section(
    "Events and logs",
    html`<div class="with-logs">${told}<div>${logs(timeline, limit, record)}</div></div>`,
    detail,
  );
}

/** Starts at the first fault, if anything was logged after it. */
function logs({ serverLogs, faults }: Timeline, limit: number, record: string): Content {
  const later = serverLogs.filter(({ at }) => at >= (faults[0]?.from ?? 0));
  const lines = later.length > 0 ? later : serverLogs;
  const errorsFirst = lines.toSorted((left, right) => Number(right.isError) - Number(left.isError));
  const kept = new Set(errorsFirst.slice(0, limit));
  const rows = lines
    .filter((line) => kept.has(line))
    .map(({ at, host, text, isError }) => [
      at.toFixed(3),
      html`<span class="nowrap">${host}</span>`,
      html`<code class="event ${isError && "fail"}">${clipped(text, EVENT_LENGTH_MAX)}</code>`,
    ]);
  return [
    searchable("Search the logs", table(["Time (s)", "Log of", "Line"], rows, "unlabelled")),
    note(html`A sample${later.length > 0 && faults.length > 0 && " from the first fault on"}. The whole logs are the
<code>.log</code> files in <code>${record}</code>.`),
  ];
}

function allEvents(log: readonly Row[], limit: number): Content {
  const rows = mostImportant(log, limit).map((row) => [
    timeOf(row),
    html`<span class="nowrap">${row.event?.source}</span>`,
    eventText(row),
  ]);
  return [
    searchable("Search events", table(["Time (s)", "Source", "Event"], rows, "unlabelled")),
    log.length > limit &&
      note(html`Showing ${whole(limit)} of ${whole(log.length)} events; problems and faults have priority.
<code>faultline trace</code> prints them all.`),
  ];
}

const timeOf = ({ at }: Row): string => seconds(at).toFixed(3);

function eventText({ mark, text }: Row): Html {
  return html`<span class="event ${mark && EVENT_TONES[mark]}">${clipped(text, EVENT_LENGTH_MAX)}</span>`;
}
