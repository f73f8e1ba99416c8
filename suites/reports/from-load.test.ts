/** A run's charts leave out its start-up and its read-back. */
import t from "tap";
import type { HistoryLine } from "../../harness/record/types.ts";
import { html } from "../../reports/html/template.ts";
import { timeCharts } from "../../reports/html/time-charts.ts";
import { timelineFromLoad } from "../../reports/model/from-load.ts";
import { type Timeline, timelineOf } from "../../reports/model/timeline.ts";
import { TrafficCounter } from "../../reports/model/traffic.ts";

const traffic = new TrafficCounter().finish([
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
  t.match(timelineFromLoad(timeline, traffic).states, {
    0: { state: "duplex", from: 200 },
    length: 1,
  });
  const page = JSON.stringify(html`${timeCharts(timeline, traffic, null)}`);
  t.equal(/>(\d+) s</.exec(page)?.[1], "200");
  t.end();
});

await t.test("an earlier fault is kept, and so is a run without a load", (t) => {
  const faults = [{ label: "kill-host of b", from: 150, to: 160 }];
  t.equal(timelineFromLoad({ ...timeline, faults }, traffic).start, 150);
  t.same(timelineFromLoad(timeline, new TrafficCounter().finish([])), timeline);
  t.end();
});

await t.test("the charts end with the load, however long the read-back waits", (t) => {
  const states = [{ host: "a", state: "duplex", runsVm: true, from: 190, to: 300 } as const];
  const faults = [{ label: "kill-host of b", from: 205, to: 300 }];
  const cut = timelineFromLoad({ ...timeline, end: 300, states, faults }, traffic);
  const ends = [cut.end, cut.states[0]?.to, cut.faults[0]?.to];
  t.same(
    ends.map((at) => at?.toFixed(1)),
    ["209.1", "209.1", "209.1"],
  );
  t.end();
});
