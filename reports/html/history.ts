/** The history of many builds: a table of the changes, and a chart of each figure and scenario. */
import * as Plot from "@observablehq/plot";
import type { Build } from "../history/builds.ts";
import { changesIn, nameOfBuild } from "../history/changes.ts";
import { BUILDS } from "../history/steps.ts";
import { formatValue, type Point, type Series, type Trend } from "../history/trends.ts";
import { counted } from "../model/format.ts";
import { labelAmong } from "../model/series.ts";
import { svg } from "./chart.ts";
import { page } from "./page.ts";
import { callout, header, legend, note, section, table } from "./parts.ts";
import { type Content, type Html, html } from "./template.ts";

const MARKS = {
  value: { label: "median of a build's runs", colour: "var(--blue)" },
  lead: { label: "the main branch, before another began", colour: "var(--grey)" },
  rise: { label: "rose", colour: "var(--red)" },
  fall: { label: "fell", colour: "var(--green)" },
  trouble: { label: "a run did not pass", colour: "var(--amber)" },
} as const;

/** More dots would merge into the line. */
const DOTS_MAX = 60;

/** For summaries without their run folders. */
export function renderHistory(trends: readonly Trend[], leftOut: readonly string[]): string {
  const builds = buildsIn(trends);
  const days = [...builds].map(({ date }) => date.slice(0, 10)).sort();
  const title = `History of ${counted(builds.size, "build")}`;
  const scenarios = counted(new Set(trends.map(({ scenario }) => scenario)).size, "scenario");
  return page(title, [
    header(title, `${scenarios} · ${days[0]} to ${days.at(-1)}`),
    leftOut.map((why) => callout("unknown", "Left out", why)),
    changesSection(trends),
    historySection(trends),
  ]);
}

export function buildsIn(trends: readonly Trend[]): ReadonlySet<Build> {
  return new Set(trends.flatMap((trend) => trend.builds));
}

export function changesSection(trends: readonly Trend[]): Content {
  return trends.length > 0 && section("Changes", changeTable(trends));
}

export function historySection(trends: readonly Trend[]): Content {
  return (
    trends.length > 0 && section("History", legend(Object.values(MARKS)), trends.map(trendCharts))
  );
}

function changeTable(trends: readonly Trend[]): Html {
  const rows = changesIn(trends).map(({ trend, text, tone, build, previous }) => [
    html`<a href="#trend-${trends.indexOf(trend)}">${trend.scenario}</a>`,
    html`<span class="${tone}">${text}</span>`,
    nameOfBuild(build),
    previous !== undefined && nameOfBuild(previous),
  ]);
  if (rows.length > 0) return table(["Scenario", "Change", "Build (UTC)", "Build before"], rows);
  if (trends.every(({ builds }) => builds.length <= BUILDS.least))
    return note(`It takes ${BUILDS.least + 1} builds of a scenario to tell a change from noise.`);
  return note("No figure changed beyond its noise.");
}

function trendCharts(trend: Trend, place: number, all: readonly Trend[]): Html {
  const { scenario, branch, builds, troubled, series } = trend;
  const setting = `${branch === null ? "" : `on ${branch} · `}${labelAmong(trend, all)}`;
  const passed = `passed in ${builds.length - troubled.length} of ${counted(builds.length, "build")}`;
  return html`<h3 id="trend-${place}">${scenario} <span class="muted">${setting} · ${passed}</span></h3>
<div class="trends">${series.map((each) => html`<div>${seriesChart(each, trend)}</div>`)}</div>`;
}

function seriesChart({ figure, points, lead, changes }: Series, trend: Trend): Html {
  const last = points.at(-1);
  if (last === undefined) return note(`${figure.label}: not measured`);
  const isLatest = last.build === trend.builds.at(-1);
  const latest = isLatest ? formatValue(figure, last.value) : "no value";
  const caption = `${figure.label}: ${latest} in the last build`;
  const dateOf = ({ date }: Build): Date => new Date(date);
  const x = ({ build }: Point): Date => dateOf(build);
  const title = ({ build, value }: Point): string =>
    `${formatValue(figure, value)}: ${nameOfBuild(build)}`;
  const colour = ({ from, to }: Series["changes"][number]): string =>
    MARKS[to > from ? "rise" : "fall"].colour;
  const highest = [...lead, ...points].reduce((most, { value }) => Math.max(most, value), 1);
  const ends = [lead[0]?.build ?? trend.builds[0], trend.builds.at(-1)].map((build) =>
    dateOf(build ?? last.build),
  );
  const dots = points.length <= DOTS_MAX ? points : [last];
  // One path of ticks, so that a long run of failures does not cost an element for each build.
  const ticks = trend.troubled.flatMap((build) =>
    [0, highest / 12, Number.NaN].map((value) => ({ build, value })),
  );
  const drawing = svg({
    width: 340,
    height: 150,
    marginLeft: 46,
    marginBottom: 34,
    x: { type: "utc", domain: ends, ticks: 4, inset: 6 },
    y: {
      domain: [0, highest],
      nice: true,
      grid: true,
      ticks: Math.min(3, highest),
      label: figure.unit,
      labelArrow: "none",
    },
    color: { type: "identity" },
    marks: [
      Plot.line(ticks, { x, y: "value", stroke: MARKS.trouble.colour, strokeWidth: 2 }),
      Plot.line([...lead, ...points.slice(0, 1)], {
        x,
        y: "value",
        stroke: MARKS.lead.colour,
        strokeWidth: 1,
      }),
      Plot.line(points, { x, y: "value", stroke: MARKS.value.colour, strokeWidth: 1 }),
      Plot.dot(dots, { x, y: "value", r: 2.5, fill: MARKS.value.colour, title }),
      Plot.ruleX(changes, { x, stroke: colour, strokeDasharray: "3 3" }),
      Plot.dot(changes, { x, y: "value", r: 4.5, fill: colour, title }),
    ],
  });
  return html`<p>${caption}</p><figure role="img" aria-label="${figure.label} of ${trend.scenario} by date">${drawing}</figure>`;
}
