/** PostgreSQL on an ordinary Debian system with systemd, in a VM of 1 GiB at Level 3. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import pg from "pg";
import t from "tap";
import type { Cluster } from "../../../chaos/index.ts";
import { buildDebianImage, checkDebianDisk } from "../../support/debian-image.ts";
import { userProject } from "../../support/servers.ts";
import {
  activeOf,
  addressOf,
  bootsOf,
  PATIENCE,
  peakMiBOf,
  startVm,
  takeOver,
} from "../../support/vm-cluster.ts";
import { needsImage } from "../../support/vm-image.ts";

t.setTimeout(3_600_000);
/** An image that `buildDebianImage` has made before. */
const BUILT = process.env["FAULTLINE_DEBIAN_IMAGE"];
const canBuild = process.getuid?.() === 0 && spawnSync("debootstrap", ["--version"]).status === 0;
const skip =
  needsImage().skip || (BUILT === undefined && !canBuild && "needs root and debootstrap");
const ROWS_PER_COMMIT = 200;
const WARM_COMMITS = 3;

async function login(cluster: Cluster): Promise<pg.Client> {
  const client = new pg.Client({ ...addressOf(cluster), user: "postgres" });
  await client.on("error", () => undefined).connect();
  return client;
}

async function firstValue(client: pg.Client, text: string): Promise<unknown> {
  return (await client.query({ text, rowMode: "array" })).rows[0]?.[0];
}

/** Commits 200 kB at a time, as fast as it can, until its connection ends. */
function writeHeavily(client: pg.Client): { commits: number; hasEnded: boolean } {
  const load = { commits: 0, hasEnded: false };
  const rows = `repeat('x', 1000) FROM generate_series(1, ${ROWS_PER_COMMIT})`;
  const write = async (): Promise<void> => {
    for (; ; load.commits += 1)
      await client.query(`INSERT INTO bulk SELECT ${load.commits}, ${rows}`);
  };
  write().catch(() => {
    load.hasEnded = true;
  });
  return load;
}

await t.test("an open transaction outlives each host", { skip, timeout: 3_000_000 }, async (t) => {
  const cwd = userProject(t);
  const image = BUILT ?? join(cwd, "debian.raw");
  if (BUILT === undefined) await buildDebianImage(cwd, image);
  const options = { client: "postgres://vm:5432", startMs: "15m" };
  const cluster = await startVm(image, { options, topology: {} });
  t.teardown(() => cluster.close());
  const session = await login(cluster);
  await session.query("CREATE TABLE orders (host text); CREATE TABLE bulk (batch int, pad text)");
  const load = writeHeavily(await login(cluster));

  await session.query("BEGIN");
  for (const round of [1, 2]) {
    await session.query("INSERT INTO orders VALUES ($1)", [activeOf(cluster)]);
    const crash = await takeOver(cluster, (on) => cluster.inject({ fault: "restart-host", on }));
    // The new QEMU translates the guest's code again, so the load needs time to reach its pace.
    const resumed = load.commits + WARM_COMMITS;
    await cluster.waitFor(() => load.commits >= resumed || load.hasEnded, PATIENCE);
    await crash.heal();
    const before = { commits: load.commits, at: cluster.now() };
    await cluster.waitFor("redundant", PATIENCE);
    const seconds = Math.round((cluster.now() - before.at) / 1e6);
    const commits = load.commits - before.commits;
    t.ok(commits > 0, `rejoin ${round} took ${seconds} s, under ${commits} commits`);
    t.comment(`the active host peaked at ${Math.round(peakMiBOf(cluster, activeOf(cluster)))} MiB`);
  }
  t.equal((await session.query("COMMIT")).command, "COMMIT");
  t.notOk(load.hasEnded);
  t.equal(bootsOf(cluster), 1);

  const outage = await cluster.inject({ fault: "cut-power" });
  await cluster.run("1s");
  for (const disk of ["a.disk", "b.disk"])
    await t.resolves(checkDebianDisk(cwd, join(cluster.folder, "disks", disk)), `${disk} is clean`);
  await outage.heal();
  await cluster.waitFor(() => bootsOf(cluster) > 1 && activeOf(cluster) !== "", "15m");
  await cluster.waitFor("redundant", PATIENCE);
  const reader = await login(cluster);
  t.equal(await firstValue(reader, "SELECT string_agg(host, '' ORDER BY host) FROM orders"), "ab");
  const rows = await firstValue(reader, `SELECT count(*) FROM bulk WHERE batch < ${load.commits}`);
  t.equal(Number(rows), ROWS_PER_COMMIT * load.commits, "every commit is there");
  t.equal(await firstValue(reader, "SELECT pg_read_file('/sys/fs/ext4/vda1/errors_count')"), "0\n");
  await reader.end();
  t.match(await cluster.audit(), { verdict: "pass" }, "the disks are equal");
});
