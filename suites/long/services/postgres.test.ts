/** The guest book's PostgreSQL as a protected service, seen by a client outside Docker. */
import { readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import t, { type Test } from "tap";
import { docker, resourcesOf, skipWithoutDocker as skip } from "../../support/docker.ts";
import {
  copyOfGuestbook,
  eventually,
  guestbookClient,
  lostOf,
  type ProtectedStack,
  signThrough,
  withProtected,
} from "../../support/protected-stack.ts";

const options = { skip, timeout: 900_000 };
t.setTimeout(options.timeout);

/** Its init script hangs after the entry point has created the cluster, but before the schema. */
async function interruptsSetUp(t: Test, stack: ProtectedStack, folder: string): Promise<void> {
  writeFileSync(
    join(folder, "hang.sh"),
    "echo setting up >/dev/stdout; while [ -s $script ]; do postgres -V >/dev/null; done",
  );
  await stack.compose("up -d controller switch-a switch-b");
  await eventually(async () => (await stack.compose("logs host-a")).includes("setting up"));
  await stack.compose("kill host-a");
  writeFileSync(join(folder, "hang.sh"), "");
  await stack.up();
  t.ok(await (await guestbookClient(stack)).query("TABLE entries"), "the set-up started again");
}

/** The kernel counts each attachment of a loop device in this file. */
async function loopSequenceFile(stack: ProtectedStack, host: string): Promise<string> {
  const mounts = await stack.compose(
    `exec -T ${host} /.faultline/busybox sh -c`,
    "/.faultline/busybox cat /proc/[0-9]*/mounts || :",
  );
  return `/sys/block/${basename(/^\/dev\/loop\d+(?= \/dev\/shm\/volume)/m.exec(mounts)?.[0] ?? "")}/diskseq`;
}

async function survivesFaults(t: Test, stack: ProtectedStack): Promise<readonly number[]> {
  const pool = await guestbookClient(stack);
  const rows: number[] = [];
  for (const table of ["first", "second"]) {
    const host = `host-${await stack.redundant()}`;
    const file = await loopSequenceFile(stack, host);
    const attached = readFileSync(file, "utf8");
    const killDuringBulk = async (): Promise<void> => {
      const bulk = t.rejects(
        pool.query(
          `CREATE TABLE ${table} AS SELECT repeat('x', 1000), generate_series(1, 2000000)`,
        ),
      );
      await stack.compose(`kill ${host}`);
      await bulk;
    };
    rows.push(...(await signThrough(pool, killDuringBulk)));
    t.equal(await lostOf(pool, rows), 0, `kill of ${host}: none of ${rows.length} rows is lost`);
    t.not(readFileSync(file, "utf8"), attached, "its loop device was released");
    await stack.compose(`start ${host}`);
  }
  await stack.redundant();
  rows.push(...(await signThrough(pool, () => stack.faultline("fault break-disk --on active"))));
  t.equal(await lostOf(pool, rows), 0, `failed disk: none of ${rows.length} rows is lost`);
  await stack.faultline("heal");
  await stack.redundant();
  t.comment(await stack.faultline("status"));
  return rows;
}

async function isObserved(t: Test, stack: ProtectedStack): Promise<void> {
  const origin = `http://127.0.0.1:${await stack.port("controller", 6_390)}`;
  t.match(await (await fetch(`${origin}/metrics`)).text(), /^faultline_/m);
  t.match(await stack.faultline("console"), "#token=");
  t.match(
    await stack.compose(
      "exec -T db sh -c",
      "PGPASSWORD=$POSTGRES_PASSWORD pg_dump -h switch-a -U postgres -s",
    ),
    "entries",
  );
}

await t.test(
  "no row is lost through kills, a failed disk, and down and up",
  { ...options },
  async (t) => {
    const folder = copyOfGuestbook(t);
    const file = join(folder, "compose.yml");
    const hook = "- ./hang.sh:/docker-entrypoint-initdb.d/hang.sh:ro\n      - data:";
    writeFileSync(file, readFileSync(file, "utf8").replace("- data:", hook));
    writeFileSync(join(folder, "hang.sh"), "");
    await withProtected(t, folder, async (stack) => {
      await interruptsSetUp(t, stack, folder);
      const rows = await survivesFaults(t, stack);
      await stack.compose("down");
      await stack.up();
      const pool = await guestbookClient(stack);
      t.equal(await lostOf(pool, rows), 0, `down and up: none of ${rows.length} rows is lost`);
      await isObserved(t, stack);
    });
  },
);

await t.test(
  "the control loses rows, and down -v spares the user's volume",
  { ...options },
  async (t) => {
    await withProtected(t, copyOfGuestbook(t), async (stack) => {
      await stack.compose("-f compose.yml create db");
      stack.env["FSYNC"] = "off";
      await stack.up();
      const active = await stack.redundant();
      const pool = await guestbookClient(stack);
      const unsynced = await signThrough(pool, () => stack.compose(`kill host-${active}`));
      const lost = await lostOf(pool, unsynced);
      t.ok(lost > 0, `the control with fsync=off loses ${lost} of ${unsynced.length} rows`);
      await stack.compose("down -v -t 0");
      t.equal(
        await resourcesOf(stack.name),
        `${stack.name}_data`,
        "only the user's volume is left",
      );
      await docker("volume", "rm", "-f", `${stack.name}_data`);
    });
  },
);
