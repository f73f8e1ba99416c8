/**
 * The chart that compares synchronous mirroring with asynchronous disaster recovery (DR). As the
 * distance grows, the first costs write latency and the second loses more data with a site.
 */
import * as Plot from "@observablehq/plot";
import type { Findings, Point } from "./curves.ts";

type Colours = Readonly<Record<2 | "dr" | "objective" | "guide" | "background", string>>;

export function drPanel(
  { curves: [curve], dr }: Findings,
  colours: Colours,
  height: number,
): Plot.PlotOptions {
  const write = (point: Point): number | null => point.writeMs.p50;
  const lag = (point: Point) => point.dr?.lagP95Ms;
  const loss = (point: Point) => point.dr?.rpoMs;
  const mirrored = curve?.points ?? [];
  const series = [
    { name: `Level ${curve?.level} write p50`, points: mirrored, y: write, stroke: colours[2] },
    { name: "DR write p50", points: dr, y: write, stroke: colours.dr },
    { name: "DR lag p95", points: dr, y: lag, stroke: colours.guide },
    { name: "DR data lost (RPO)", points: dr, y: loss, stroke: colours.objective },
  ];
  const axis = { zero: true, nice: true, labelAnchor: "center", labelArrow: "none" } as const;
  return {
    height,
    marginTop: 32,
    marginBottom: 84,
    marginLeft: 60,
    style: { fontSize: "12px" },
    x: { label: "measured round trip (ms)", labelOffset: 36, ...axis },
    y: { label: "ms", grid: true, ...axis },
    marks: [
      Plot.ruleY([0]),
      series.map(({ name, points, y, stroke }, index) => [
        Plot.line(points, { x: "rttMs", y, stroke, filter: "usable", sort: "rttMs" }),
        Plot.dot(points, {
          x: "rttMs",
          y,
          stroke,
          fill: (point: Point) => (point.usable ? stroke : colours.background),
        }),
        Plot.text([`● ${name}`], {
          frameAnchor: "bottom-left",
          dx: 170 * (index % 2) - 44,
          dy: index < 2 ? 56 : 74,
          fill: stroke,
        }),
      ]),
    ],
  };
}
