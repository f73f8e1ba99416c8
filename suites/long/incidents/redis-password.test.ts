/** Redis with a password replies while it loads its data. The incident must not end before that. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { waitFor } from "../../support/command.ts";
import { needsMount } from "../../support/native.ts";
import {
  BOTH_LANS,
  compareEach,
  fault,
  liveCluster,
  workFolder,
} from "../../support/outside/comparison.ts";
import {
  fillRedis,
  LOCKED_REDIS,
  REDIS_KEYS,
  REDIS_PASSWORD,
  toLockedRedis,
} from "../../support/outside/locked-redis.ts";
import { needs } from "../../support/servers.ts";

const options = { skip: needsMount().skip || needs("redis-sentinel").skip, timeout: 300_000 };
const KILL = fault({ fault: "kill-host", on: "active" });
const COMMAND = `${LOCKED_REDIS} --dir data`;

/** @param known the password that Faultline is given */
async function filledCluster(t: Test, known: string) {
  const cwd = workFolder(t);
  const guest = { command: COMMAND.split(" "), port: 6_379, data: "./data", client: "redis://vm" };
  mkdirSync(join(cwd, "data"));
  writeFileSync(join(cwd, "redis.mjs"), `export default ${JSON.stringify(guest)}`);
  process.env["REDISCLI_AUTH"] = known;
  const cluster = await liveCluster(t, "--guest ./redis.mjs", cwd);
  delete process.env["REDISCLI_AUTH"];
  await fillRedis(await waitFor(() => cluster.file.clients[0]));
  return cluster;
}

await t.test("with the password, the incident includes the load", options, async (t) => {
  const cluster = await filledCluster(t, REDIS_PASSWORD);
  await compareEach(t, cluster, toLockedRedis, {
    "both client networks are cut": BOTH_LANS,
    "the active host is killed": KILL,
  });
  const { incidents = [] } = await cluster.ask("status", {});
  t.ok(Number(incidents.at(-1)?.stages?.recoverMs) > REDIS_KEYS, "as a stage", { incidents });
});

await t.test("without it, the guest and the incident are not checked", options, async (t) => {
  const cluster = await filledCluster(t, "");
  t.has(await cluster.ask("status", {}), { vms: [{ unchecked: "no-login" }] });
  await KILL(cluster, t);
  const incident = await waitFor(async () =>
    (await cluster.ask("status", {})).incidents?.find(({ state }) => state === "over"),
  );
  t.has(incident, { isUnchecked: true, isLowerBound: true });
});
