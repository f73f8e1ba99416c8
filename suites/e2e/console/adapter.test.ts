/**
 * The web console for an external system, here etcd. No browser is used: the test exchanges the
 * WebSocket messages that the console's page would.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { WebSocket } from "ws";
import { PROTOCOL, type Request, type ServerMessage } from "../../../reports/console/view.ts";
import { faultline, waitFor } from "../../support/command.ts";
import { needs } from "../../support/servers.ts";

t.setTimeout(240_000);

await t.test("etcd's members, sites and links", needs("etcd"), async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), "faultline-console-"));
  const up = faultline("up --console --system etcd", cwd);
  t.teardown(() => up.stop().then(() => rmSync(cwd, { recursive: true })));
  const { origin, hash } = new URL(await up.prints(/http:\S+#token=\w+/));
  const socket = new WebSocket(origin, [PROTOCOL, hash.replace("#token=", "")], { origin });
  let shown: ServerMessage = {};
  socket.on("message", (data: Buffer) => {
    shown = { ...shown, ...(JSON.parse(data.toString()) as ServerMessage) };
  });
  const until = async (what: string, holds: () => unknown) =>
    t.ok(await waitFor(holds, () => `${what}: ${JSON.stringify(shown)}`), what);
  const fact = (label: string) => shown.cluster?.facts.find((it) => it.label === label);
  const link = (name: string) => shown.cluster?.links.find((it) => it.name === name)?.state.label;
  const send = (request: Request) => socket.send(JSON.stringify({ title: "", request }));
  const click = async (title: string) => {
    const actions = () =>
      shown.cluster?.sites.flatMap((site) => [site, ...site.nodes].flatMap((it) => it.actions));
    send(await waitFor(() => actions()?.find((it) => it.title === title)?.request));
  };

  await until("writes are measured", () => shown.chart?.points.some((it) => it.writeP50Ms));
  t.same(
    shown.cluster?.sites.map(({ name, nodes }) => [name, nodes.length]),
    ["Site a", "Site b", "Third site"].map((name) => [name, 1]),
  );
  t.same(shown.chart?.targets, ["etcd from site a", "etcd from site b"]);
  send({ op: "distance", miles: 2_000 });
  await until("the links get longer", () => parseFloat(fact("round trip")?.value ?? "") >= 47);
  send({ op: "distance", miles: 0 });

  await click("Kill a");
  await until("another member leads", () =>
    /primary: [bc]$/.test(fact("nodes running")?.detail ?? ""),
  );
  await until("a is down", () => fact("nodes running")?.value === "2 of 3");
  t.equal(link("b>a/peer"), "end down");
  await click("Start a");
  await until("it is healthy again", () => shown.cluster?.state.label === "healthy");
  await click("Isolate site b");
  await until("the site is cut off", () => link("a>b/peer") === "cut");
  t.not(shown.cluster?.state.label, "healthy");
});
