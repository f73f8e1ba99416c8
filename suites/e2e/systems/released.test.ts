/** The guides' adapter and fault, and a native guest's volume, of release f1906709 still work. */
import { closeSync, mkdirSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { unpackInto } from "../../compat/fixtures.ts";
import { faultline } from "../../support/command.ts";
import { askGuest, freePort } from "../../support/guest.ts";
import { needsMount } from "../../support/native.ts";
import { needs, problemsOf, runIn, userProject } from "../../support/servers.ts";

const BLOCK = 4_096;

/** `<path>.sparse` has the disk's last and nonzero blocks, each after its 32-bit number. */
function expandDisk(path: string): void {
  const stored = readFileSync(`${path}.sparse`);
  const disk = openSync(path, "w", 0o600);
  for (let at = 0; at < stored.length; at += 4 + BLOCK) {
    writeSync(disk, stored, at + 4, BLOCK, stored.readUInt32BE(at) * BLOCK);
  }
  closeSync(disk);
}

const needsRedis = needs("redis-sentinel");

await t.test("the adapter fails over without a lost write", needsRedis, async (t) => {
  const cwd = userProject(t);
  unpackInto(cwd, "f1906709/guides");
  const run = await runIn(cwd, "any/kill-primary --system ./redis-wait.mjs --workload probe");
  t.same(problemsOf(run), []);
  t.match(run, { system: { name: "redis-wait" }, lost: { acknowledged: 0 } });
  t.type(run.recovery[0]?.measuredMs, "number");
});

await t.test("the fault takes effect, and the checker runs", needs("etcd"), async (t) => {
  const cwd = userProject(t);
  unpackInto(cwd, "f1906709/guides");
  const run = await runIn(cwd, "quota.yaml --system ./etcd-quota.mjs");
  // On a busy machine etcd may hold an election that the fault did not cause.
  const checks = run.checks.filter(({ name }) => name !== "no-election");
  t.same(problemsOf({ ...run, checks }), []);
  const whyOf = (check: string) => run.checks.find(({ name }) => name === check)?.why;
  t.match(whyOf("faults"), /space exceeded/);
  t.match(whyOf("no-election"), /^\d+ elections$/);
});

const needsGuest = needsMount().skip === false ? needsRedis : needsMount();

await t.test("the volume of `up --guest redis` opens with its data", needsGuest, async (t) => {
  const cwd = userProject(t);
  const data = join(cwd, "data");
  mkdirSync(data);
  unpackInto(data, "f1906709/volume");
  for (const host of ["a", "b"]) expandDisk(join(data, `${host}.disk`));
  const server = { address: "127.0.0.1", port: await freePort() };
  const up = faultline(`up --guest redis --data data --port ${server.port}`, cwd);
  try {
    await up.prints(/is up/);
    t.equal(await askGuest(server, "GET", "release"), "f1906709");
    t.equal(await askGuest(server, "LINDEX", "orders", "1"), "milk");
  } finally {
    await up.stop();
  }
});
