/** With a request file, a live cluster's downtime is that of the application's own clients. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import t from "tap";
import { faultline, waitFor } from "../../support/command.ts";
import { isolatedCounter, writeCounter } from "../../support/counter-guest.ts";
import { needsMount } from "../../support/native.ts";
import { toHttp } from "../../support/outside/client.ts";
import {
  BOTH_LANS,
  compareEach,
  fault,
  liveCluster,
  workFolder,
} from "../../support/outside/comparison.ts";

/** After an error, the application replies with 503 until the guest has been back for this long. */
const RECONNECT_MS = 2_000;

await t.test("the application's wait counts", { ...needsMount(), timeout: 300_000 }, async (t) => {
  const state = { guest: "", hasFailed: false, resumeAt: 0, probeWrites: 0 };
  const forward = async (path: string): Promise<number> => {
    const reply = await fetch(state.guest + path, { method: "POST" }).catch(() => null);
    await reply?.text().catch(() => "");
    if (reply !== null && state.hasFailed) state.resumeAt = performance.now() + RECONNECT_MS;
    state.hasFailed = reply === null && state.guest !== "";
    return reply === null || performance.now() < state.resumeAt ? 503 : 200;
  };
  const application = createServer(({ url = "" }, response) => {
    if (url !== "/hits/outside") state.probeWrites += 1;
    void forward(url).then((status) => response.writeHead(status).end());
  });
  await once(application.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => application.close().closeAllConnections());
  const origin = `http://127.0.0.1:${(application.address() as AddressInfo).port}`;
  const cwd = workFolder(t);
  writeCounter(cwd);
  writeFileSync(join(cwd, "counter.mjs"), isolatedCounter());
  writeFileSync(join(cwd, "app.http"), `# @name write\nPOST ${origin}/hits/{{id}}\n`);
  const cluster = await liveCluster(t, "--guest ./counter.mjs --workload ./app.http", cwd);
  const status = () => cluster.ask("status", {});
  const metrics = async (): Promise<string> =>
    (await fetch(new URL("/metrics", String(await cluster.ask("console", {}))))).text();

  await waitFor(async () => (await status()).application?.error?.includes("503"));
  t.has(await status(), { application: { site: "a", writes: "not-checked", isDown: false } });
  t.notMatch(await metrics(), /^faultline_application_serving/m, "it has not started yet");
  const [guest] = cluster.file.clients;
  state.guest = `http://${guest?.address}:${guest?.port}`;
  await waitFor(async () => (await status()).application?.writes === "serving");
  const before = { at: performance.now(), writes: state.probeWrites };
  await setTimeout(2_000);
  const seconds = (performance.now() - before.at) / 1_000;
  t.ok(state.probeWrites - before.writes <= seconds + 1, "it sends one write a second");

  await compareEach(t, cluster, toHttp(`${origin}/hits/outside`), {
    "both client networks are cut": BOTH_LANS,
    "the active host is killed": fault({ fault: "kill-host", on: "active" }),
  });
  const incident = (await status()).incidents?.findLast(({ stages }) => stages !== undefined);
  const addedMs = Number(incident?.downtimeMs) - Number(incident?.pings?.downtimeMs);
  t.ok(addedMs > RECONNECT_MS / 2, "the guest replied earlier", { incident });
  const { stdout } = await faultline("status", cwd).ended;
  t.match(stdout, /downtime +.*\d ms .*the application at site a.*no reply for/s);
  t.match(stdout, /stages +detect .*arbitrate.*application's\s+wait/s);
  t.match(await metrics(), /^faultline_application_downtime_seconds\{site="a"\} \d/m);
});
