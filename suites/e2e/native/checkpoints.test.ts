/** A Linux VM at Level 3 on real hosts. More in long/images. */
import { join } from "node:path";
import t from "tap";
import { waitFor } from "../../support/command.ts";
import { problemsOf, userProject } from "../../support/servers.ts";
import {
  activeOf,
  bootsOf,
  Counter,
  PATIENCE,
  processesOf,
  startVm,
  statusOf,
  takeOver,
} from "../../support/vm-cluster.ts";
import { buildRedisImage, needsImage } from "../../support/vm-image.ts";

t.setTimeout(900_000);
const NEEDS = { ...needsImage(), timeout: 600_000 };

await t.test("Redis without persistence counts on through a crash", NEEDS, async (t) => {
  const cwd = userProject(t);
  await buildRedisImage(cwd, "redis.qcow2");
  // A crash is noticed at once, so the long timeout only keeps a stall from moving the VM.
  const cluster = await startVm(join(cwd, "redis.qcow2"), { topology: { failureTimeout: "10s" } });
  t.teardown(() => cluster.close());
  await cluster.load("probe");
  const counter = new Counter(cluster);
  await counter.advance();
  await cluster.waitFor("redundant", PATIENCE);
  const processes = processesOf(cluster, activeOf(cluster));

  await takeOver(cluster, (on) => cluster.inject({ fault: "kill-host", on }));
  await counter.advance();
  t.equal(counter.failure, null, "no number is lost or repeated");
  t.equal(bootsOf(cluster), 1);
  counter.close();
  t.ok(processes.length > 1);
  await t.resolves(
    waitFor(() => processes.every((pid) => statusOf(pid, "VmHWM") === 0)),
    "the killed host leaves no process",
  );

  const run = await cluster.finish("served");
  t.same(problemsOf(run), []);
  t.match(String(run.system?.warnings), "checkpointing, not lockstep");
  for (const figure of ["checkpointPauseMs", "checkpointBytes", "guestClockLagMs"])
    t.ok(Number(run.system?.figures?.[figure]) > 0, figure);
});
