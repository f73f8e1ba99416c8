/** A live cluster at Level 3, seen by clients outside Docker that never connect again. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import {
  copyOfGuestbook,
  eventually,
  guestbookClient,
  lostOf,
  type ProtectedStack,
  withProtected,
} from "../../support/protected-stack.ts";

const options = { skip, timeout: 900_000 };
t.setTimeout(2 * options.timeout);

const STACK = `services:
  db:
    image: postgres:18
    command: postgres -c fsync=off
    environment: { POSTGRES_PASSWORD: open-sesame }
    volumes: [data:/var/lib/postgresql, ./schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro]
  cache:
    image: redis:7.2-alpine
    command: [redis-server, --save, "", --protected-mode, "no"]
    ports: ["127.0.0.1:16379:6379"]
volumes: { data: {} }
`;

function connectOnce(): Redis {
  return new Redis({ port: 16_379, host: "127.0.0.1", retryStrategy: () => null }).on(
    "error",
    () => undefined,
  );
}

/** A login on a cold emulator takes seconds. */
async function patientClient(stack: ProtectedStack) {
  const pool = await guestbookClient(stack);
  pool.options.connectionTimeoutMillis = 60_000;
  return pool;
}

async function askCache(command: string, ...words: string[]): Promise<unknown> {
  const cache = connectOnce();
  return cache.call(command, ...words).finally(() => cache.disconnect());
}

await t.test(
  "a stack keeps its memory at Level 3, and its disk at either level",
  { ...options },
  (t) => {
    const folder = copyOfGuestbook(t);
    writeFileSync(join(folder, "compose.yml"), STACK);
    const use = async (stack: ProtectedStack): Promise<void> => {
      await stack.up();
      const database = await (await patientClient(stack)).connect();
      const cache = connectOnce();
      const rows = [await cache.incr("count")];
      const guestTimes: number[] = [];
      const clockLagMs = async (): Promise<number> => {
        const sentAt = Date.now();
        const [seconds, micros] = await cache.time();
        guestTimes.push(1_000 * Number(seconds) + Number(micros) / 1_000);
        return sentAt - Number(guestTimes.at(-1));
      };
      await database.query("BEGIN; INSERT INTO entries (id) VALUES (1)");
      for (const fault of ["kill", "kill", "stop", "migrate"]) {
        const active = await stack.redundant();
        await (fault === "migrate"
          ? stack.faultline("migrate vm1")
          : stack.compose(`${fault} host-${active}`));
        rows.push(await cache.incr("count"));
        await database.query("INSERT INTO entries (id) VALUES ($1)", [rows.at(-1)]);
        t.ok((await clockLagMs()) < 2_000, `the guest's clock keeps up with ${fault}`);
        await stack.compose(`start host-${active}`);
        await eventually(async () => (await stack.redundant()) !== active);
        t.equal(rows.at(-1), rows.length, `both connections survive ${fault} of ${active}`);
      }
      t.same(
        guestTimes,
        guestTimes.toSorted((left, right) => left - right),
        "and only advances",
      );
      t.ok(Number(guestTimes.at(-1)) <= Date.now(), "but not beyond the host's");
      await database.query("COMMIT");
      database.release(true);
      t.match(await stack.faultline("status"), "2 of 2 up");

      for (const outside of ["mail.example", "192.0.2.1"])
        await t.rejects(
          cache.call("MIGRATE", outside, 25, "count", 0, 3_600_000),
          /IOERR/,
          outside,
        );
      cache.disconnect();
      await stack.compose("stop");
      const logs = await stack.compose("logs host-a host-b");
      t.notMatch(logs, "did not start again", "a set-up that its members survive is kept");
      t.match(logs, /"target":"mail.example".*"target":"192.0.2.1:25"/s, "both calls are noted");
      t.equal(
        logs.match(/db \| .*database system is shut down/g)?.length,
        2,
        "the set-up and the VM end cleanly",
      );
      await stack.compose("down");

      stack.env["FAULTLINE_LEVEL"] = "2";
      await stack.up();
      t.equal(await lostOf(await patientClient(stack), rows), 0, "Level 2 has the transaction");
      t.equal(await askCache("INCR", "count"), 1);
      await stack.compose(`kill host-${await stack.redundant()}`);
      t.equal(
        await eventually(() => askCache("INCR", "count")),
        1,
        "at Level 2, Redis loses its write",
      );
      await stack.compose("down");

      stack.env["FAULTLINE_LEVEL"] = "3";
      await stack.up();
      t.equal(await lostOf(await patientClient(stack), rows), 0, "and so has Level 3 again");
      t.notMatch(await stack.faultline("status"), "memoryMB");
    };
    const flags =
      "--guest ./compose.yml --level 3 --option memoryMB=256 --option client=postgres://db";
    return withProtected(t, folder, use, flags);
  },
);

await t.test("a VM that runs out of memory says so", { ...options }, (t) => {
  const folder = copyOfGuestbook(t);
  writeFileSync(join(folder, "compose.yml"), STACK);
  const use = async (stack: ProtectedStack): Promise<void> => {
    await stack.compose("up -d --wait cache");
    t.notMatch(await stack.faultline("status"), "memoryMB");
    const fill = "for key = 1, 999 do redis.call('SET', key, string.rep('x', 1000000)) end";
    await t.rejects(askCache("EVAL", fill, "0"));
    t.match(await stack.faultline("status"), /guest-out-of-memory.*memoryMB/s);
  };
  return withProtected(
    t,
    folder,
    use,
    "--guest ./compose.yml#cache --level 3 --option memoryMB=128 --option processor=x86-64-v3",
  );
});
