/** The console's page in Chromium, against a server that sends fixed views and has no cluster. */
import t from "tap";
import type { WebSocket } from "ws";
import { recentAlerts } from "../../../chaos/uses/cluster/alerts/recent.ts";
import {
  FAULT_BUTTONS,
  faultActions,
  isOffered,
} from "../../../chaos/uses/cluster/console/actions.ts";
import { activeFact, alertItems } from "../../../chaos/uses/cluster/console/cluster-view.ts";
import { startConsoleServer } from "../../../chaos/uses/cluster/console/server.ts";
import type { VmStatus } from "../../../chaos/uses/cluster/control/control.ts";
import { asRunEvent } from "../../../harness/record/events.ts";
import type { ClusterView, ServerMessage } from "../../../reports/console/view.ts";
import { launchBrowser, NEEDS_BROWSER } from "../../support/browser.ts";
import { becomes, button, shows } from "../../support/console.ts";

const state = (label: string) => ({ label, colour: "var(--green)" });
const CUT = {
  id: 1,
  fault: "blackhole-link",
  target: "a>b",
  at: 0,
  state: "active",
  forMs: null,
  proof: null,
} as const;

const ALERTS = [
  { code: "no-switch", details: ["no switch is reachable"], hint: "", isPast: true },
  { code: "disk-full", details: ["Free space"], hint: "" },
];

function viewOf({ isCut = false, isUp = true }): ClusterView {
  const kill = faultActions(FAULT_BUTTONS.host, { on: "a", name: "host a", isUp }, []);
  const host = { id: "a", name: "host a", state: state("redundant"), detail: "", actions: kill };
  const target = { on: "a>b", name: "link a>b", isUp: !isCut };
  const actions = faultActions(FAULT_BUTTONS.link, target, isCut ? [CUT] : []);
  const story = Array.from({ length: 30 }, (_, at) => ({ at, text: "an event", isNotable: false }));
  return {
    startedAtMs: 0,
    name: "demo",
    state: state("healthy"),
    facts: [{ label: "redundant VMs", value: "1 of 1" }],
    sites: [{ name: "Site a", nodes: [{ ...host, vms: ["vm1"], components: [] }], actions: [] }],
    vms: [],
    links: [
      { name: "a>b", ends: ["a", "b"], state: state("up"), detail: "", isDown: isCut, actions },
    ],
    alerts: alertItems({ faults: [], alerts: ALERTS }, {}),
    healAll: { label: "Heal all", title: "Heal all faults", request: null },
    distance: null,
    log: { story, detail: [] },
  };
}

await t.test("a dead host cannot be killed again", async (t) => {
  const kill = { op: "fault", fields: { fault: "kill-host", on: "a" }, forMs: null };
  t.ok(isOffered(kill, viewOf({ isUp: true })));
  t.notOk(isOffered(kill, viewOf({ isUp: false })));
});

await t.test("a card names the host that serves", async (t) => {
  const vmsOf = (serving: boolean) => [{ active: "b", serving } as VmStatus];
  t.match(activeFact({ vms: vmsOf(true) }), { label: "active host", value: "b" });
  t.match(activeFact({ vms: vmsOf(false) }), { value: "none", tone: "fail" });
});

await t.test("the page shows only what it knows", NEEDS_BROWSER, async (t) => {
  const sockets = new Set<WebSocket>();
  const send = (message: ServerMessage): void => {
    for (const socket of sockets) socket.send(JSON.stringify(message));
  };
  let cluster = viewOf({ isCut: true });
  const start = (port: number) =>
    startConsoleServer({ address: "127.0.0.1", port, token: "abc" }, (socket) => {
      sockets.add(socket);
      socket.on("close", () => sockets.delete(socket));
      socket.on("message", () => {
        cluster = viewOf({ isCut: false });
      });
    });
  let server = await start(0);
  const timer = setInterval(() => send({ cluster, chart: null }), 50);
  const browser = await launchBrowser();
  t.teardown(() => {
    clearInterval(timer);
    server.close();
    return browser.close();
  });
  const page = await browser.newPage();
  await page.goto(`http://127.0.0.1:${server.port}/#token=abc`);

  t.match(await shows(page, "Alerts", "disk-full"), /no-switch\s*past event.*disk-full\s*Free/s);
  await button(page, "Heal link a>b").click();
  await button(page, "Cut link a>b").hover();
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  t.equal(await page.getByRole("dialog").count(), 0, "a double click on Heal does not cut");
  await button(page, "Cut link a>b").click();
  t.equal(await page.getByRole("dialog").count(), 1);

  server.close();
  await becomes(page, "disconnected");
  t.notMatch(await page.innerText("body"), /redundant|1 of 1|stopped/);
  server = await start(server.port);
  await becomes(page, "healthy");

  send({ hasStopped: true });
  server.close();
  await becomes(page, "stopped");
  // The second retry shows that the page has handled the failure of the first.
  await page.waitForEvent("websocket");
  await page.waitForEvent("websocket");
  t.match(await page.innerText("body"), /The cluster has stopped.*an event/s);
  t.notMatch(await page.innerText("body"), /redundant|1 of 1/);
  server = await start(server.port);
  t.ok(await becomes(page, "healthy"));
});

await t.test("an alert that has passed is marked, and then goes", NEEDS_BROWSER, async (t) => {
  const repair = { source: "host a", what: "alert", code: "blocks-repaired", detail: "2 blocks" };
  const events = [asRunEvent({ at: 0, ...repair })];
  let now = 0;
  const rig = { events: () => events, now: () => now };
  const server = await startConsoleServer({ address: "127.0.0.1", port: 0, token: "abc" }, (ws) => {
    const timer = setInterval(() => {
      const recent = recentAlerts(rig, { noiseBefore: () => [] });
      const alerts = alertItems({ faults: [], alerts: recent }, {});
      ws.send(JSON.stringify({ cluster: { ...viewOf({}), alerts }, chart: null }));
    }, 50);
    ws.on("close", () => clearInterval(timer));
  });
  const browser = await launchBrowser();
  t.teardown(() => {
    server.close();
    return browser.close();
  });
  const page = await browser.newPage();
  await page.goto(`http://127.0.0.1:${server.port}/#token=abc`);
  t.match(await shows(page, "Alerts", "blocks-repaired"), /past event\s*host a: 2 blocks/);
  t.equal(await page.locator(".alerts .unknown").count(), 0, "it has no warning colour");
  now = 30_000_000;
  t.notMatch(await shows(page, "Alerts", "No alerts"), "blocks-repaired");
});
