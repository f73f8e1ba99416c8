/** The HTML report of a live cluster: its incidents, its hosts' states and its events. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { concerns } from "../../harness/record/by-vm.ts";
import { readIncidents, type StoredIncident } from "../../harness/record/incidents.ts";
import { eventLines } from "../../harness/record/reader.ts";
import { RUN_FILES } from "../../harness/record/run-folder.ts";
import { intactLines } from "../model/details.ts";
import { type Fact, factText } from "../model/fact.ts";
import { counted } from "../model/format.ts";
import { downtimeInAll, halfDoneInAll, lostWritesInAll, rowOf } from "../model/game-day.ts";
import {
  aftermathFacts,
  gapFacts,
  incidentTitle,
  stagesText,
  startText,
} from "../model/incidents.ts";
import { writeFacts } from "../model/lost-writes.ts";
import { timelineOf } from "../model/timeline.ts";
import { blocksChart, type TimeFrame } from "./divergence-charts.ts";
import { eventSection } from "./events.ts";
import { EVENTS_MAX } from "./many-runs.ts";
import { page } from "./page.ts";
import { callout, cards, header, note, section, table } from "./parts.ts";
import { type Content, type Html, html } from "./template.ts";
import { timeCharts } from "./time-charts.ts";

const NO_TRAFFIC = { intervals: [], intervalMs: 0 };

/** @throws HarnessError BAD_RECORD if the folder's incidents are unreadable */
export function renderLiveReport(folder: string): string {
  const { cluster, savedAtUs, incidents } = readIncidents(folder);
  const damage = new Set<string>();
  const path = join(folder, RUN_FILES.events);
  // The log is rotated, so its older part is in a second file.
  const events = [`${path}.1`, path]
    .filter((file) => existsSync(file))
    .flatMap((file) => [...intactLines(file, eventLines, damage)]);
  const vm = incidents.at(-1)?.vm ?? "vm1";
  const own = events.filter((event) => concerns(event, vm));
  // Hosts replay their old events to a controller that has restarted.
  const sinceUp = own.map((event) => ({ ...event, at: Math.max(0, event.at) }));
  const timeline = timelineOf(sinceUp, false, savedAtUs);
  const title = `Cluster ${cluster}: ${counted(incidents.length, "incident")}`;
  return page(title, [
    header(title, "A live cluster has no verdict. It keeps its last 100 incidents."),
    incidents.length > 0 && summaryOf(incidents),
    incidents.toReversed().map(incidentSection),
    [...damage].map((text) => callout("unknown", "Incomplete record", text)),
    note(`The timeline and the events are those of ${vm} since the cluster's last start.`),
    timeCharts(timeline, NO_TRAFFIC, null),
    eventSection(timeline, EVENTS_MAX, folder),
  ]);
}

function summaryOf(incidents: readonly StoredIncident[]): Html {
  const hasOneVm = new Set(incidents.map(({ vm }) => vm)).size === 1;
  const hasWrites = incidents.some(({ writes }) => writes !== undefined);
  const figure = ({ value, tone }: Fact): Content =>
    tone === "fail" ? html`<strong class="fail">${value}</strong>` : value;
  const rows = incidents.map((incident): readonly Content[] => {
    const { causes, distance, downtime, lost, halfDone } = rowOf(incident);
    const cause = html`<div class="prose">${hasOneVm ? "" : `${incident.vm}: `}${causes}</div>`;
    return [startText(incident), cause, distance, downtime, figure(lost), figure(halfDone)];
  });
  const lost = lostWritesInAll(incidents);
  const totals = [downtimeInAll(incidents), figure(lost), figure(halfDoneInAll(incidents))];
  const all = html`<div class="prose"><strong>All incidents</strong></div>`;
  const head = ["Start (UTC)", "Cause", "Distance", "Downtime", "Lost writes", "Half done"];
  return section(
    "Summary",
    table(head, [...rows, ["", all, "", ...totals]]),
    note([
      "Downtime is the longest gap of each incident. ",
      hasWrites
        ? `Lost writes are the cluster's own, not those of other clients: ${factText(lost)}.`
        : "Without a request file, it is that between replies to pings, and no write is checked.",
    ]),
  );
}

const sinceStart: TimeFrame = (width, options) => ({
  marginTop: 8,
  marginBottom: 24,
  ...options,
  x: { label: null, zero: true, ticks: width / 80, tickFormat: (at: number) => `${at} s` },
});

function incidentSection(incident: StoredIncident): Html {
  return section(
    incidentTitle(incident),
    cards([...gapFacts(incident), ...writeFacts(incident), ...aftermathFacts(incident)]),
    incident.stages !== undefined && note(`Stages: ${stagesText(incident)}.`),
    (incident.peakBlocks ?? 0) > 0 && blocksChart(incident.curve, sinceStart),
  );
}
