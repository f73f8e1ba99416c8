/**
 * Hardware faults, such as a failed disk or a clock jump, take effect inside real host processes.
 * They run in two test beds: `local` (processes) and `compose` (containers). `hasBitten` means that
 * a fault left evidence of its effect.
 */
import t from "tap";
import { startCluster } from "../../../chaos/index.ts";
import { tourHardwareFaults } from "../../chaos/faults/hardware-tour.ts";
import { skipWithoutDocker } from "../../support/docker.ts";

const out = t.testdir();

t.setTimeout(900_000);

for (const bed of ["local", "compose"] as const) {
  const options = { skip: bed === "compose" && skipWithoutDocker, timeout: 600_000 };
  await t.test(`the pair survives each fault in ${bed}`, options, async (t) => {
    const cluster = await startCluster({ bed, seed: 1, out });
    t.teardown(() => cluster.close());
    await tourHardwareFaults(t, cluster);
  });
}

await t.test("faults outlast a restart, and reach a paused host when it resumes", async (t) => {
  const cluster = await startCluster({ seed: 1, out });
  t.teardown(() => cluster.close());
  await cluster.load("short");
  const paused = await cluster.inject({ fault: "pause-host", on: "b" });
  const jump = await cluster.inject({ fault: "jump-clock", on: "b", byMs: "1h" });
  t.notOk(jump.proof().hasBitten);
  await paused.heal();
  await cluster.waitFor(() => jump.proof().hasBitten);

  const down = await cluster.inject({ fault: "restart-host", on: "b" });
  const disk = await cluster.inject({ fault: "break-disk", on: "b", restart: false });
  t.notOk(disk.proof().hasBitten);
  await down.heal();
  await cluster.waitFor(() => disk.proof().hasBitten);
  await disk.heal();
  await cluster.waitFor("redundant");
  t.equal((await cluster.audit()).verdict, "pass");
});
