/** The summary of a live cluster's incidents, and what it names as their causes. */
import t from "tap";
import { hostStateName } from "../../../../../chaos/uses/cluster/availability.ts";
import { sitesFor } from "../../../../../chaos/uses/cluster/console/incident-view.ts";
import type { VmStatus } from "../../../../../chaos/uses/cluster/control/control.ts";
import { IncidentStore } from "../../../../../chaos/uses/cluster/incidents/store.ts";
import { type Situation, Waits } from "../../../../../chaos/uses/cluster/incidents/waits.ts";
import { restartIn } from "../../../../../chaos/uses/cluster/restart.ts";
import { asRunEvent } from "../../../../../harness/record/events.ts";
import {
  notChecked,
  type StoredIncident,
  type WriteFigures,
} from "../../../../../harness/record/incidents.ts";
import type { HostView } from "../../../../../harness/rig/rig.ts";
import { placeLabels } from "../../../../../reports/console/labels.ts";
import { LatencySeries } from "../../../../../reports/console/latency-series.ts";
import { renderLiveReport } from "../../../../../reports/html/live.ts";
import { factText } from "../../../../../reports/model/fact.ts";
import { downtimeInAll, lostWritesInAll } from "../../../../../reports/model/game-day.ts";
import { stagesText } from "../../../../../reports/model/incidents.ts";

function writes(lost: number, fields: Partial<WriteFigures> = {}): WriteFigures {
  const read = { acknowledged: 90, interrupted: 2, reads: ["<b>orders"], lostIds: [7] };
  return { state: "checked", lost, halfDone: 0, ...read, ...fields };
}

function incident(second: number, fields: Partial<StoredIncident> = {}): StoredIncident {
  return {
    vm: "vm1",
    startedAt: new Date(1_000 * second).toISOString(),
    causes: ["exit of a"],
    state: "over",
    isPartial: false,
    downtimeMs: 2_000,
    downtimeBySiteMs: { a: 2_000 },
    resolutionMs: 100,
    outages: 1,
    peakBlocks: null,
    redundantMs: 0,
    redundancyLosses: 0,
    curve: [],
    ...fields,
  };
}

await t.test("a total says that nothing was lost only if every incident was checked", async (t) => {
  const totalOf = (...all: readonly (WriteFigures | undefined)[]): string =>
    factText(lostWritesInAll(all.map((it, index) => incident(index, it && { writes: it }))));
  t.equal(totalOf(writes(0), writes(0)), "0 (in 2 incidents)");
  t.equal(totalOf(writes(3), writes(1)), "4 (in 2 incidents)");
  t.equal(totalOf(writes(0), undefined), "none found (1 of 2 incidents not checked)");
  t.equal(totalOf(writes(3), notChecked("")), "at least 3 (1 of 2 incidents not checked)");
  t.match(totalOf(writes(3, { state: "waiting" })), /^3 so far/);
  t.equal(totalOf(undefined), "not checked (in 1 incident)");
  t.equal(downtimeInAll([incident(1), incident(2), incident(3, { outages: 0 })]), "4,000 ms");
  t.equal(downtimeInAll([incident(1), incident(2, { isPartial: true })]), "at least 3,900 ms");
});

await t.test("the report opens with the incidents of all starts", async (t) => {
  const folder = t.testdir();
  const first = new IncidentStore("demo", [folder], (why) => t.fail(why));
  const distance = { miles: 100, rttMs: 2.4, unit: "km" } as const;
  first.note(incident(1), { distance });
  first.add(incident(1));
  first.note(incident(1), { writes: writes(3) });
  first.add(incident(2, { writes: writes(0, { state: "pending", lost: null, halfDone: null }) }));
  first.save([], 0);
  const second = new IncidentStore("demo", [folder], (why) => t.fail(why));
  second.add(incident(3, { waits: [{ for: "site", site: "a" }], writes: writes(0) }));
  second.save([], 0);
  const page = renderLiveReport(folder);
  t.notMatch(page, "<b>orders");
  const rows = [...page.matchAll(/<tr><td.*?<\/tr>/gs)].map(([row]) =>
    row.replaceAll(/(<[^>]+>)+/g, "|"),
  );
  t.same(rows.slice(0, 4), [
    "|1970-01-01 00:00:01|exit of a|161 km|2,000 ms|3|0|",
    "|1970-01-01 00:00:02|exit of a|unknown|2,000 ms|not checked|not checked|",
    "|1970-01-01 00:00:03|exit of a; the application was at the lost site a|unknown|2,000 ms|0|0|",
    "|All incidents|6,000 ms|at least 3|none found|",
  ]);
});

function vmOf(active: string | null, quorum: "ok" | "failed", right = "ceded"): VmStatus {
  const health = [{ host: "b", components: [{ name: "q1", state: quorum }] }];
  const hosts = [{ host: "b", alive: true, right }];
  const serving = active !== null;
  return { vm: "vm1", active, serving, health, hosts, clients: [{}, {}] } as unknown as VmStatus;
}

await t.test("a lasting wait is named, and the steps of a failover are not", async (t) => {
  const events = [asRunEvent({ at: 0, source: "switch s1", what: "unfollowed" })];
  const waitsOf = (vm: VmStatus, silentSites: Situation["silentSites"], forUs = 1_000_000) => {
    const waits = new Waits();
    const situation = { vm, silentSites, site: "a", switchName: "s1" };
    waits.follow(events);
    waits.take("", { ...situation, now: 0 });
    return waits.take("", { ...situation, now: forUs }).waits;
  };
  t.same(waitsOf(vmOf(null, "failed"), ["a", "b"]), [{ for: "quorum", host: "b" }]);
  t.notOk(waitsOf(vmOf(null, "ok"), ["a", "b"]));
  t.notOk(waitsOf(vmOf(null, "failed", "sole"), ["a", "b"]), "an elected host only boots");
  t.same(waitsOf(vmOf("b", "ok"), ["a"]), [{ for: "site", site: "a" }]);
  t.notOk(waitsOf(vmOf("b", "ok"), ["a"], 500_000));
  t.notOk(waitsOf(vmOf("b", "ok"), ["b"]));
  t.notOk(waitsOf(vmOf("b", "ok"), ["a", "b"]));
  events.push(asRunEvent({ at: 0, source: "switch s1", what: "announce", state: "accepted" }));
  t.notOk(waitsOf(vmOf("b", "ok"), ["a"]), "a site with a path to a slow guest is not lost");
  const stages = { detectMs: null, arbitrateMs: null, startMs: null, serveMs: 400 };
  t.equal(
    stagesText(incident(0, { stages, waits: [{ for: "quorum", host: "b" }] })),
    "serve 400 ms, wait for a quorum service and restart 1,600 ms",
  );
});

await t.test("a new controller records a restart only if the hosts are new too", async (t) => {
  const restartWith = (firstAt: number) => {
    const events = [
      asRunEvent({ at: firstAt, source: "host a", what: "state" }),
      asRunEvent({ at: 3_000_000, source: "host a", what: "vm", state: "announced" }),
    ];
    return restartIn({ vm: "vm1", events, now: 4_000_000, isRedundant: true });
  };
  t.has(restartWith(1_000_000), { downtimeMs: 2_000, isPartial: true, writes: { lost: null } });
  t.equal(restartWith(-1), undefined);
});

await t.test("the console names the site of an outage, and the host that may go on", async (t) => {
  const factOf = (silentSites: readonly string[]) => {
    const sites = sitesFor({ vm: "vm1", site: "a" }, { vms: [vmOf("b", "ok")] }, silentSites);
    return new LatencySeries().advance(8.9, [], undefined, sites).facts[0];
  };
  t.has(factOf(["a"]), { label: "outage at site a", value: "8.9 s so far" });
  t.equal(factOf(["a"])?.detail, "no write is succeeding; the VM replies at site b");
  t.equal(factOf(["a", "b"])?.detail, "no write is succeeding");
  const nameOf = (right: string) =>
    hostStateName({ derived: "pre-elected", right } as HostView, undefined);
  t.equal(nameOf("elected"), "in sync (pre-elected to continue)");
  t.equal(nameOf("ceded"), "in sync (needs its peer)");
});

await t.test("the chart's labels never overlap, and the newest has a place", async (t) => {
  const labels = [10, 150, 160, 170, 290].map((at) => ({ at, width: 100 }));
  t.same(placeLabels(labels, { left: 0, width: 300, rows: 2 }), [
    { left: 10, row: 0 },
    undefined,
    undefined,
    { left: 170, row: 1 },
    { left: 190, row: 0 },
  ]);
});
