/** The probe raises no false alarm, and leaves no trace in the log of PostgreSQL. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import t from "tap";
import { needsMount } from "../../support/native.ts";
import { liveCluster, workFolder } from "../../support/outside/comparison.ts";
import { needs } from "../../support/servers.ts";

const options = { skip: needsMount().skip || needs("postgres").skip, timeout: 600_000 };

await t.test("an idle cluster raises no alert in five minutes", options, async (t) => {
  const cluster = await liveCluster(t, "--guest postgres", workFolder(t));
  const codes = new Set<string>();
  for (let second = 0; second < 300; second += 1) {
    await setTimeout(1_000);
    for (const { code } of (await cluster.ask("status", {})).alerts ?? []) codes.add(code);
  }
  t.same([...codes], []);
  t.same((await cluster.ask("status", {})).incidents, []);
  const log = readFileSync(join(cluster.file.runDir, "a.guest.log"), "utf8");
  const lines = log.slice(log.indexOf("ready to accept connections")).trim().split("\n").slice(1);
  t.same(
    lines.filter((line) => !line.includes("checkpoint")),
    [],
    "the probe is not logged",
  );
});
