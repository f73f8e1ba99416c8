/** The HTML report's section on a series: each failover's downtime and interrupted writes. */
import * as Plot from "@observablehq/plot";
import { describeAim } from "../../harness/check/native/aimed-crash.ts";
import type { Fate } from "../../harness/check/requests/comparison.ts";
import { downtimeOf, FATES, type FailoverView, fatesText } from "../model/failovers.ts";
import { counted, formatMs, formatRedundancy, whole } from "../model/format.ts";
import { chart } from "./chart.ts";
import { folded, legend, section, table } from "./parts.ts";
import { type Content, type Html, html } from "./template.ts";

const COLOURS: Readonly<Record<Fate, string>> = {
  lost: "var(--text)",
  "half-done": "var(--red)",
  doubled: "var(--purple)",
  acknowledged: "var(--green)",
  whole: "var(--blue)",
  absent: "color-mix(in srgb, var(--grey) 45%, var(--panel))",
  covered: "color-mix(in srgb, var(--blue) 45%, var(--panel))",
  cut: "var(--teal)",
  unread: "var(--amber)",
};

const COLOUR_OF = { random: "var(--blue)", aimed: "var(--amber)" } as const;

/** Half the width of a bar, in failovers. */
const HALF_BAR = 0.42;
/** The axis is at least this long, so that a short series has no huge bars. */
const SLOTS_MIN = 10;
const TICK_PIXELS = 45;
const TICK_STEPS = [1, 2, 5, 10, 20, 50, 100, 200];

const BAR = {
  x1: ({ number }: { readonly number: number }) => number - HALF_BAR,
  x2: ({ number }: { readonly number: number }) => number + HALF_BAR,
  title: "title",
} as const;

/** @param summary the figures of the whole series */
export function failoverSection(views: readonly FailoverView[], summary: Content): Content {
  if (views.length === 0) return null;
  return section("Failovers", summary, downtimes(views), interrupted(views), list(views));
}

function byFailover(count: number, width: number, marks: Plot.Markish): Plot.PlotOptions {
  const slots = Math.max(count, SLOTS_MIN);
  const step = TICK_STEPS.find((every) => (every * width) / slots >= TICK_PIXELS) ?? slots;
  const ticks = Array.from({ length: Math.floor(count / step) }, (_, index) => (index + 1) * step);
  return {
    height: 140,
    marginLeft: 48,
    marginRight: 8,
    marginTop: 8,
    marginBottom: 24,
    x: {
      domain: [0.5, slots + 0.5],
      label: null,
      ticks: [...new Set([1, ...ticks])],
      tickFormat: "d",
    },
    y: {
      grid: true,
      label: null,
      ticks: 4,
      nice: true,
      tickFormat: (value: number) => (Number.isInteger(value) ? whole(value) : ""),
    },
    color: { type: "identity" },
    marks: [marks],
  };
}

function downtimes(views: readonly FailoverView[]): Html {
  const longest = Math.max(1, ...views.map((view) => downtimeOf(view) ?? 0));
  const bars = views.map((view) => {
    const { number, aim } = view;
    const ms = downtimeOf(view);
    const title = `failover ${number}: ${ms === null ? "no measured downtime" : formatMs(ms)}`;
    const fill = ms === null ? "var(--red)" : COLOUR_OF[aim === undefined ? "random" : "aimed"];
    return {
      number,
      ms: ms ?? longest,
      fill,
      title: aim ? `${title}, aimed ${describeAim(aim)}` : title,
    };
  });
  const drawing = chart("Downtime of each failover", (width) =>
    byFailover(views.length, width, Plot.rectY(bars, { ...BAR, y: "ms", fill: "fill" })),
  );
  const isEndless = views.some((view) => downtimeOf(view) === null);
  const kinds = Object.entries(COLOUR_OF).map(([label, colour]) => ({ label, colour }));
  const entries = [
    ...(views.some(({ aim }) => aim) ? kinds : []),
    ...(isEndless ? [{ label: "no measured downtime", colour: "var(--red)" }] : []),
  ];
  const key = entries.length > 0 && legend(entries);
  return html`<h3>Downtime of each failover (ms)</h3>${key}${drawing}`;
}

function interrupted(views: readonly FailoverView[]): Content {
  const fates = FATES.filter(({ fate }) => views.some(({ writes }) => writes[fate]));
  if (fates.length === 0) return null;
  const bars = fates.flatMap(({ fate, label }) =>
    views.flatMap(({ number, writes: { [fate]: count = 0 } }) => {
      const title = `failover ${number}: ${counted(count, "write")} ${label}`;
      return count === 0 ? [] : { number, count, fill: COLOURS[fate], title };
    }),
  );
  const stack = { ...BAR, x: "number", y: "count", fill: "fill" };
  const drawing = chart("Interrupted writes of each failover", (width) =>
    byFailover(views.length, width, Plot.rect(bars, Plot.stackY(stack))),
  );
  const key = legend(fates.map(({ fate, label }) => ({ label, colour: COLOURS[fate] })));
  return html`<h3>Interrupted writes, and what became of them</h3>${key}${drawing}`;
}

function instantOf({ aim, hasMissedAim }: FailoverView): string {
  if (aim !== undefined) return `aimed ${describeAim(aim)}`;
  return hasMissedAim ? "after the held flush was released" : "random";
}

function list(views: readonly FailoverView[]): Html {
  const rows = views.map((view) => [
    view.number,
    `${view.fault} of ${view.target}`,
    instantOf(view),
    formatMs(downtimeOf(view)),
    formatRedundancy(view.recovery && (view.recovery.redundantMs ?? Infinity)),
    fatesText([view]) || "none",
  ]);
  const head = [
    "Failover",
    "Fault",
    "Instant",
    "Downtime",
    "Redundant after",
    "Interrupted writes",
  ];
  return folded("Each failover", table(head, rows));
}
