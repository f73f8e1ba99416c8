/**
 * Tests SQLite as the guest, the program in the VM: its protocol, its locks, and what a power
 * failure leaves. A `rig` runs the guest without a host (rig.ts). A reply's `barrier` is the flush
 * that it waits for.
 */
import { readFileSync } from "node:fs";
import t, { type Test } from "tap";
import { checkIntegrity } from "../../../harness/check/durability/integrity.ts";
import type { BootBlock, Entry } from "../../../node/core/machine/entry.ts";
import { createMachineFactory } from "../../../node/machine/machine.ts";
import { sized } from "../../support/size.ts";
import { chanceFrom, survivors } from "./lives.ts";
import { command, type Rig, startRig, volumeAfter } from "./rig.ts";

/** Small, so that the WAL restarts every few commits. */
const SQLITE = createMachineFactory(readFileSync("node/guests/sqlite.wasm"), {
  guest: "sqlite",
  memoryPages: 64,
  volumes: [{ id: 0, blocks: 128 }],
});
const OK = "+OK\r\n";
const TABLE = "CREATE TABLE t (n INTEGER PRIMARY KEY, v)";
const COUNT = "SELECT count(*) FROM t";
const SERIES = "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c)";

function boot(blocks: readonly BootBlock[] = [], seed = 1): Rig {
  return startRig({ seed }, blocks, SQLITE);
}

function withTable(): Rig {
  const rig = boot();
  for (const session of [1, 2, 3]) rig.open(session);
  sql(rig, 1, TABLE);
  return rig;
}

function sql(rig: Rig, session: number, ...words: readonly string[]): string {
  return rig.ask(session, command("SQL", ...words));
}

const single = (value: number): string => `*1\r\n*1\r\n:${value}\r\n`;

function integrityOf(rig: Rig): string {
  const event = {
    at: 0,
    source: "host a",
    what: "console",
    line: rig.last().bootLine ?? "",
  } as const;
  return checkIntegrity([event]).verdict;
}

await t.test("a command returns the rows of its last statement with columns", async (t) => {
  const rig = withTable();
  const replies: readonly (readonly [readonly string[], string | RegExp])[] = [
    [["SELECT -1, 1.5, NULL"], "*1\r\n*3\r\n:-1\r\n$3\r\n1.5\r\n$-1\r\n"],
    [["SELECT 1; SELECT ?", "a\r\n\0b"], "*1\r\n*1\r\n$5\r\na\r\n\0b\r\n"],
    [["BEGIN; INSERT INTO t VALUES (?, ?) RETURNING n; COMMIT; -- done", "7", "x"], single(7)],
    [["SELECT * FROM t WHERE 0"], "*0\r\n"],
    [[""], OK],
    [["SELECT datetime(1709210096, 'unixepoch', 'localtime')"], /2024-02-29 12:34:56/],
    [["SELEC"], /^-ERR near "SELEC": syntax error\r\n$/],
    [["SELECT ?"], /^-ERR wrong number of parameters/],
    [["DELETE FROM t", "surplus"], /^-ERR wrong number of parameters/],
    [["DELETE FROM t\0 WHERE 0"], /^-ERR the SQL contains a NUL/],
    [["BEGIN; DELETE FROM t; SELEC; COMMIT"], /^-ERR/],
    [["UPDATE t SET n = 8 RETURNING zeroblob(600000)"], /^-ERR the reply exceeds/],
    [["SELECT randomblob(9000000)"], /^-OOM/],
    [[`${SERIES} SELECT count(*) FROM c`], /^-ERR the command runs too long/],
    [["INSERT INTO t (v) VALUES (zeroblob(400000))"], /^-FULL/],
    [["PRAGMA journal_mode = OFF"], /^-BUSY/],
    [["ATTACH 'file:x?vfs=unix' AS x"], /^-ERR unable to open/],
    [["SELECT n FROM t"], single(7)],
    [["VACUUM"], OK],
  ];
  for (const [words, reply] of replies)
    t.match(sql(rig, 1, ...words), reply, `${words[0]}`.replace("\0", " "));
  t.match(rig.ask(1, command("GET", "k")), /^-ERR unknown command: use SQL/);
  const pipelined = command("ping") + command("sql", COUNT);
  t.equal(Array.from(pipelined, (byte) => rig.ask(1, byte)).join(""), `+PONG\r\n${single(1)}`);
  t.match(rig.ask(1, "*1\r\n$99999999999\r\n"), /^-ERR Protocol error/);
  t.equal(rig.outputs.at(-1)?.what, "fin");
});

await t.test("each session has its own transaction, and writers wait in turn", async (t) => {
  const rig = withTable();
  t.equal(sql(rig, 1, "BEGIN; INSERT INTO t (v) VALUES (1)"), OK);
  t.equal(sql(rig, 2, COUNT), single(0), "a reader neither waits nor sees it");
  t.equal(sql(rig, 3, "INSERT INTO t (v) VALUES (?) RETURNING n", "3"), "");
  t.equal(sql(rig, 2, "INSERT INTO t (v) VALUES (2) RETURNING n"), "");
  const next = command("SQL", "BEGIN; INSERT INTO t (v) VALUES (1) RETURNING n");
  t.equal(rig.ask(1, command("SQL", "COMMIT") + next), OK + single(4));
  t.same(
    [3, 2].map((session) => rig.sent(rig.last(), session)),
    [single(2), single(3)],
  );

  t.equal(sql(rig, 2, "DELETE FROM t"), "");
  rig.live(5_100_000);
  t.match(rig.sent(rig.last(), 2), /^-BUSY database is locked/);

  t.equal(sql(rig, 2, `BEGIN IMMEDIATE; ${COUNT}; COMMIT`), "");
  const reset = rig.enter({ kind: "session", session: 1, what: "reset" });
  t.equal(rig.sent(reset, 2), single(3), "a lost session's transaction is rolled back");
});

await t.test("too many connections get an error, and the others go on", async (t) => {
  const rig = withTable();
  const replies = Array.from({ length: 300 }, (_, index) => {
    rig.open(10 + index);
    return sql(rig, 10 + index, COUNT);
  });
  t.same(new Set(replies.slice(0, 100)), new Set([single(0)]));
  t.not(replies.at(-1), single(0));
  for (let session = 20; session < 310; session += 1)
    rig.enter({ kind: "session", session, what: "reset" });
  t.equal(sql(rig, 10, "INSERT INTO t (v) VALUES (1)"), OK);
});

/**
 * Commits rows and cuts the power, several times. Returns the number of acknowledged commits lost.
 */
function lostInPowerFailures(t: Test, seed: number, setting: string): number {
  const chance = chanceFrom(seed);
  let volume: readonly BootBlock[] = [];
  let acknowledged = 0;
  let lost = 0;
  for (let life = 0; life < 6; life += 1) {
    const rig = boot(
      volume.map((block) => ({ ...block, data: block.data.slice() })),
      10 * seed + life,
    );
    if (setting === "") t.equal(integrityOf(rig), "pass");
    rig.open(1);
    sql(rig, 1, `${setting}; CREATE TABLE IF NOT EXISTS t (n INTEGER PRIMARY KEY, v UNIQUE)`);
    const found = Number(/:(\d+)/.exec(sql(rig, 1, COUNT))?.[1] ?? 0) / 2;
    t.ok(Number.isInteger(found), "no commit is there in part");
    lost += Math.max(0, acknowledged - found);
    const transaction = (): string => {
      const row = `INSERT INTO t (v) VALUES (randomblob(${8 + chance(300)}))`;
      const checkpoint = chance(12) === 0 ? "PRAGMA wal_checkpoint(TRUNCATE);" : "";
      return command("SQL", `${checkpoint} BEGIN; ${row}; ${row}; COMMIT`);
    };
    const barriers = Array.from({ length: chance(12) }, () => {
      const batch = Array.from({ length: 1 + chance(4) }, transaction);
      const replies = rig.ask(1, batch.join(""));
      if (setting === "") t.notMatch(replies, /^-/m);
      return batch.map(() => rig.last().outputs.at(-1)?.barrier ?? 0);
    }).flat();
    const through = chance(rig.last().flushes + 1);
    acknowledged = found + barriers.filter((barrier) => barrier <= through).length;
    volume = survivors(volume, rig.writes, { through, keeps: () => chance(8) > 0 });
  }
  return lost;
}

await t.test("a power failure loses no acknowledged commit, and damages nothing", async (t) => {
  for (let seed = 1; seed <= sized({ small: 1, full: 8 }); seed += 1)
    t.equal(lostInPowerFailures(t, seed, ""), 0, `seed ${seed}`);
  t.ok(lostInPowerFailures(t, 1, "PRAGMA synchronous = OFF") > 0, "control: without syncs it does");
});

await t.test("commits share a flush, and one that a boot dropped never returns", async (t) => {
  const rig = withTable();
  const before = volumeAfter([], rig.writes);
  const [first = "", second = ""] = [1, 2].map((n) => `INSERT INTO t VALUES (${n}, 0)`);
  const { flushes } = rig.last();
  const group = rig.feed([[1, command("SQL", first) + command("SQL", second)]]);
  t.equal(group.flushes, flushes + 1);

  // The first commit is torn, and the second is complete behind it.
  const torn = volumeAfter(before, group.writes.slice(1));
  const next = boot(volumeAfter(torn, []), 2);
  next.open(1);
  t.equal(sql(next, 1, COUNT), single(0));
  sql(next, 1, first);
  const last = boot(volumeAfter(torn, next.writes), 3);
  last.open(1);
  t.equal(sql(last, 1, COUNT), single(1));
});

await t.test("the integrity check fails after a boot from a damaged volume", async (t) => {
  const rig = withTable();
  sql(rig, 1, "INSERT INTO t (v) VALUES (1), (2); PRAGMA wal_checkpoint(TRUNCATE)");
  t.equal(integrityOf(boot(volumeAfter([], rig.writes))), "pass");

  const damaged = volumeAfter([], rig.writes);
  damaged.find(({ lba }) => lba === 1)?.data.fill(0xff, 8, 12);
  t.equal(integrityOf(boot(damaged)), "fail");

  const foreign = boot([{ volume: 0, lba: 0, data: new Uint8Array(4096).fill(7) }]);
  t.equal(foreign.last().bootLine, "integrity_check: file is not a database");
  foreign.open(1);
  t.match(sql(foreign, 1, TABLE), /^-ERR file is not a database/);
  t.same(foreign.writes, []);
  t.equal(checkIntegrity([]).verdict, "unknown");
});

await t.test("a snapshot continues an open transaction, bit for bit", async (t) => {
  const rig = withTable();
  rig.enter({ kind: "wall", offset: 1.7e15 });
  sql(rig, 1, "BEGIN; INSERT INTO t (v) VALUES (random()), (sqrt(2)), (datetime('now'))");
  rig.machine.freeze();
  const parts: Uint8Array[] = [];
  for (let part = rig.machine.readFrozen(); part !== null; part = rig.machine.readFrozen())
    parts.push(part);
  const { machine: copy, state } = SQLITE.restore(parts);

  const bytes = Buffer.from(
    command("SQL", `INSERT INTO t (v) VALUES (random()); COMMIT; ${COUNT}`),
  );
  const position = state.receives.find(({ session }) => session === 1)?.position ?? 0;
  const segments = [{ session: 1, position, bytes }];
  const entry: Entry = { kind: "input", i: state.exec + 1, t: state.time, segments };
  const result = copy.run([entry]);
  t.equal(rig.sent(result, 1), single(4));
  t.same(result, rig.machine.run([entry]));
  t.equal(copy.digest(), rig.machine.digest());
});
