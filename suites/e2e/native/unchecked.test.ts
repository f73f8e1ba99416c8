/** Through the switch, the probe says "serving", "not serving" or "not checked", whichever is true. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import t, { type Test } from "tap";
import { faultline, waitFor } from "../../support/command.ts";
import { needsMount } from "../../support/native.ts";
import { toCounter } from "../../support/outside/client.ts";
import { compareEach, fault, liveCluster, workFolder } from "../../support/outside/comparison.ts";
import { fullSizeTest } from "../../support/size.ts";

const options = { ...needsMount(), timeout: 300_000 };
const GUEST = 'export default { command: ["node", "server.mjs"], port: 8080, data: "./data" };';
const PROBE_ALERTS = ["no-replies", "not-checked"];
/** Longer than the silence that raises `no-replies`. */
const WATCH_MS = 1_500;

/** @param handling code for each connection, `socket` */
async function clusterOf(t: Test, handling: string) {
  const cwd = workFolder(t);
  mkdirSync(join(cwd, "data"));
  writeFileSync(join(cwd, "guest.mjs"), GUEST);
  writeFileSync(
    join(cwd, "server.mjs"),
    `import { createServer } from "node:net";
createServer({ allowHalfOpen: true }, (socket) => {
  socket.on("error", () => {}).on("data", () => socket.write(":1\\r\\n"));
  ${handling}
}).listen(8080);`,
  );
  const cluster = await liveCluster(t, "--guest ./guest.mjs", cwd);
  await setTimeout(WATCH_MS);
  const get = async (path: string): Promise<string> =>
    (await fetch(new URL(path, String(await cluster.ask("console", {}))))).text();
  const { alerts = [], ...status } = await cluster.ask("status", {});
  const codes = alerts.map(({ code }) => code).filter((code) => PROBE_ALERTS.includes(code));
  const text = async (): Promise<string> => String((await faultline("status", cwd).ended).stdout);
  return { cluster, status, codes, get, text };
}

await fullSizeTest("a guest that resets an empty connection serves", options, async (t) => {
  const { cluster, codes, get } = await clusterOf(
    t,
    'socket.on("end", () => (socket.bytesRead ? socket.end() : socket.resetAndDestroy()));',
  );
  t.same(codes, [], "the probe raises no alert");
  t.equal(await get("/healthz"), "serving\n");
  const crash = fault({ fault: "crash-guest", on: "active" }, 0);
  await compareEach(t, cluster, toCounter, { "it crashes": crash }, { areBrief: true });
});

await t.test("a guest that never answers is not checked", options, async (t) => {
  const { cluster, status, codes, get, text } = await clusterOf(t, "");
  t.has(status.vms, [{ unchecked: "no-ping" }]);
  t.same(codes, ["not-checked"]);
  t.equal(await get("/healthz"), "not checked\n");
  t.match(await get("/metrics"), 'faultline_vm_checked{vm="vm1"} 0');
  await fault({ fault: "crash-guest", on: "active" }, 0)(cluster, t);
  await waitFor(async () => (await cluster.ask("status", {})).incidents?.at(-1)?.state === "over");
  t.match(await text(), /vm1 +2 +. +not checked.*give it a ping.*no reply for +not checked/s);
});
