/** Three failures that no host reports as downtime. suites/long/incidents has every fault. */
import t from "tap";
import { needsMount } from "../../support/native.ts";
import { toPostgres } from "../../support/outside/client.ts";
import {
  BOTH_LANS,
  compareEach,
  fault,
  hang,
  liveCluster,
  workFolder,
} from "../../support/outside/comparison.ts";
import { needs } from "../../support/servers.ts";

const options = { skip: needsMount().skip || needs("postgres").skip, timeout: 300_000 };

await t.test("a live cluster reports what a client of PostgreSQL sees", options, async (t) => {
  const cluster = await liveCluster(t, "--guest postgres", workFolder(t));
  await compareEach(t, cluster, toPostgres, {
    "both client networks are cut": BOTH_LANS,
    "the program hangs": hang("postgres\0-D", "postgres: "),
    "the standby's disk stalls": fault({ fault: "break-disk", on: "standby", how: "stall" }),
  });
});
