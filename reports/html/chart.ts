/** Renders Observable Plot charts to static SVG, so a report needs no chart library to open. */
import { type PlotOptions, plot } from "@observablehq/plot";
import { parseHTML } from "linkedom";
import { plainLines } from "../support/escape.ts";
import { Html, html } from "./template.ts";

/** Scaling one drawing to every screen would make its text unreadable. Unit: CSS pixels. */
const WIDTHS = { wide: 1_120, narrow: 340 } as const;

const GEOMETRY = / (?:d|transform|c[xy]|[xy][12]?)="[^"<>]*"(?=[^<>]*>)/g;

/**
 * Draws a chart once for each screen width; the stylesheet shows the one that fits.
 *
 * @param description read out by screen readers
 */
export function chart(description: string, optionsFor: (width: number) => PlotOptions): Html {
  const drawings = Object.entries(WIDTHS).map(
    ([name, width]) => html`<div class="${name}">${svg({ width, ...optionsFor(width) })}</div>`,
  );
  return html`<figure role="img" aria-label="${description}">${drawings}</figure>`;
}

/** Draws a chart at one size. */
export function svg(options: PlotOptions): Html {
  // The project compiles without DOM types, so the two values that cross into the DOM are cast.
  const { document } = parseHTML("<html></html>") as { document: unknown };
  const drawing = plot({ className: "plot", document, ...options }) as { outerHTML: string };
  return new Html(plainLines(drawing.outerHTML).replaceAll(GEOMETRY, toTenths));
}

/** Coordinates make up much of a page, and no screen shows a hundredth of a pixel. */
function toTenths(attribute: string): string {
  return attribute.replaceAll(/(?<=\.\d)\d+/g, "");
}

/** The powers of ten that enclose a positive range: the ticks of a log scale. */
export function decades(min: number, max: number): readonly number[] {
  const first = Math.floor(Math.log10(min));
  const last = Math.floor(Math.log10(max)) + 1;
  return Array.from({ length: last - first + 1 }, (_, index) => 10 ** (first + index));
}
