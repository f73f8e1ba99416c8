/** A run's charts leave out its start-up. */
import t from "tap";
import type { HistoryLine } from "../../harness/record/types.ts";
import { html } from "../../reports/html/template.ts";
import { timeCharts } from "../../reports/html/time-charts.ts";
import { timelineFromLoad } from "../../reports/model/from-load.ts";
import { type Timeline, timelineOf } from "../../reports/model/timeline.ts";
import { trafficOf } from "../../reports/model/traffic.ts";

const traffic = trafficOf([
  { op: 1, type: "invoke", f: "write", at: 200_050_000 },
  { op: 1, type: "ok", at: 209_000_000 },
] as HistoryLine[]);
const timeline: Timeline = {
  ...timelineOf([]),
  end: 210,
  hosts: ["a"],
  states: [
    { host: "a", state: "blocked", runsVm: false, from: 0, to: 190 },
    { host: "a", state: "duplex", runsVm: true, from: 190, to: 210 },
  ],
};

await t.test("the axis and the states begin at the first request", (t) => {
  t.equal(traffic.intervalMs, 100, "a long start-up does not coarsen the points");
  t.same(timelineFromLoad(timeline, traffic).states, [{ ...timeline.states[1], from: 200 }]);
  const page = JSON.stringify(html`${timeCharts(timeline, traffic, null)}`);
  t.equal(/>(\d+) s</.exec(page)?.[1], "200");
  t.end();
});

await t.test("an earlier fault is kept, and so is a run without a load", (t) => {
  const faults = [{ label: "kill-host of b", from: 150, to: 160 }];
  t.equal(timelineFromLoad({ ...timeline, faults }, traffic).start, 150);
  t.same(timelineFromLoad(timeline, trafficOf([])), timeline);
  t.end();
});
