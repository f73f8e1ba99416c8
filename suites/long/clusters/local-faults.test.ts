/**
 * In the test bed `local`, a cluster runs as processes on this machine. A fault there does what was
 * asked to a real process or link, and breaks nothing else. The tests inject faults through the
 * `rig`, the handle that controls a cluster. Their time limits are the harness's own deadlines.
 */
import { join } from "node:path";
import t from "tap";
import { inject } from "../../../chaos/faults/registry.ts";
import { isStopped } from "../../../harness/bed/process/is-stopped.ts";
import { findProxy } from "../../../harness/bed/proxy/find-proxy.ts";
import { startLocal } from "../../../harness/systems/pair/real/start-real.ts";
import { eventually } from "../../e2e/local/echo.ts";
import {
  isOver,
  LINKS,
  optionsFor,
  processesWith,
  SECOND,
  SPEC,
  start,
} from "../../e2e/local/fake-bed.ts";

t.setTimeout(240_000);
await findProxy({ env: process.env, onProgress: (line) => t.comment(line) });

await t.test("the harness does not wait for a paused process to reply", async (t) => {
  const rig = await start(t);
  await rig.pause("a");
  const from = performance.now();
  await rig.quiesce();
  await rig.release();
  t.ok(performance.now() - from < 4_000, "before the deadline of a question");
  await rig.resume("a");
  await rig.quiesce();
});

await t.test("a host behind a wrapper is paused with it", async (t) => {
  const options = optionsFor(t);
  const wrapper = ["/bin/sh", "-c", '"$@"; exit $?', "sh"];
  const host = [...wrapper, ...(options.commands?.host ?? [])];
  const rig = await startLocal(SPEC, { ...options, commands: { ...options.commands, host } });
  t.teardown(() => rig.teardown());
  const ofA = processesWith(join(options.runDir, ".private", "a.json")).map(Number);
  t.equal(ofA.length, 2, "the wrapper and the host");
  await rig.pause("a");
  t.ok(await eventually(() => ofA.every(isStopped), 500), "both stand");
  await rig.resume("a");
  t.ok(await eventually(() => !ofA.some(isStopped), 500), "both resume");
  t.same(await rig.teardown(), []);
  t.ok(await isOver(options.runDir), "no process");
});

await t.test("pausing a process as it restarts does not break the run", async (t) => {
  const rig = await startLocal(SPEC, optionsFor(t));
  t.teardown(() => rig.teardown());
  await rig.kill("a");
  const starts = (): number => rig.events().filter(({ what }) => what === "started").length;
  const before = starts();
  await rig.start("a");
  await rig.pause("a");
  t.equal(await rig.waitFor(() => false, rig.now() + 6 * SECOND), false, "nothing is broken");
  await rig.resume("a");
  const isStarted = (): boolean => starts() > before;
  t.ok(await rig.waitFor(isStarted, rig.now() + 30 * SECOND), "it says that it is ready");
});

await t.test("healing the older of two delays on a link keeps the newer one", async (t) => {
  const rig = await start(t);
  const [link = ""] = LINKS;
  const slow = { fault: "delay-link", on: link, way: "both", jitterMs: 0, rateKBps: 0 } as const;
  const older = await inject({ ...slow, latencyMs: 20 }, rig, { images: [] });
  const newer = await inject({ ...slow, latencyMs: 60 }, rig, { images: [] });
  await older.heal();
  const seen = rig.delayed(link);
  const isSlow = (): boolean => rig.delayed(link) > seen;
  t.ok(await rig.waitFor(isSlow, rig.now() + 3 * SECOND), "a probe still takes longer");
  await newer.heal();
});

await t.test("a jitter above the latency is refused as wrong usage", async (t) => {
  const rig = await start(t);
  const [on = ""] = LINKS;
  const spec = { fault: "delay-link", on, way: "both", latencyMs: 5, jitterMs: 10, rateKBps: 0 };
  const wrong = inject(spec as Parameters<typeof inject>[0], rig, { images: [] });
  await t.rejects(wrong, { code: "BAD_SCENARIO", message: /jitter/i });
});
