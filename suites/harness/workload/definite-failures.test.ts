/**
 * Tests which errors of each database client prove that a write had no effect (`isRefusal`). Any
 * other error must be recorded as indeterminate. If it were recorded as a failure, a later read of
 * the written value would be blamed on a correct server.
 */
import { errors } from "@nats-io/transport-node";
import t from "tap";
import { mysql } from "../../../harness/servers/protocols/mysql.ts";
import { nats } from "../../../harness/servers/protocols/nats.ts";
import { postgres } from "../../../harness/servers/protocols/postgres.ts";
import { redis } from "../../../harness/servers/protocols/redis.ts";
import type { Answer, Connection } from "../../../harness/workload/clients/connection.ts";
import { DIALECTS, respSession } from "../../../harness/workload/clients/dialects.ts";

const coded = (code: string): Error => Object.assign(new Error("error"), { code });

await t.test("PostgreSQL: only a certain rollback is a failure", async (t) => {
  const rolledBack = {
    "25006": "read-only transaction",
    "40001": "serialization failure",
    "40P01": "deadlock",
    "53300": "too many connections",
    "57P03": "starting up",
    "22012": "division by zero",
    "23505": "unique violation",
    "42P01": "undefined table",
  };
  const indeterminate = {
    "57P01": "shutdown, which may come after the commit",
    "57P02": "crash of another backend",
    "57014": "query cancelled",
    "40003": "statement completion unknown",
    "08006": "connection failure",
    "08007": "transaction resolution unknown",
    "53100": "disk full while the commit record is written",
    "58030": "I/O error",
    XX000: "internal error",
    ECONNRESET: "reset",
    EPIPE: "broken pipe",
  };
  for (const [code, name] of Object.entries(rolledBack))
    t.equal(postgres.isRefusal(coded(code)), true, name);
  for (const [code, name] of Object.entries(indeterminate))
    t.equal(postgres.isRefusal(coded(code)), false, name);
  t.equal(postgres.isRefusal(new Error("Connection terminated unexpectedly")), false);
});

await t.test("MySQL: only a certain rollback is a failure", async (t) => {
  const isRefusal = (errno: number, sqlState = "HY000"): boolean =>
    mysql.isRefusal(Object.assign(new Error("error"), { errno, sqlState }));
  t.ok(isRefusal(1_020), "changed since the snapshot");
  t.ok(isRefusal(1_047, "08S01"), "outside the primary component");
  t.ok(isRefusal(1_205), "lock wait timeout");
  t.ok(isRefusal(1_213, "40001"), "deadlock");
  t.ok(isRefusal(1_290), "read-only");
  t.ok(isRefusal(1_062, "23000"), "duplicate key");
  t.notOk(isRefusal(1_180), "error during commit");
  t.notOk(isRefusal(1_053, "08S01"), "shutdown");
  t.notOk(isRefusal(1_317, "70100"), "query interrupted");
  t.notOk(isRefusal(1_927, "70100"), "connection killed");
  t.notOk(isRefusal(3_101, "40000"), "the group replication plugin gave up on a commit");
  t.notOk(isRefusal(45_009, "08S01"), "socket closed");
  t.notOk(isRefusal(-104), "reset");
});

await t.test("NATS: only a message that nobody received is a failure", async (t) => {
  const failed = (cause: Error): Error => new errors.RequestError(cause.message, { cause });
  t.ok(nats.isRefusal(failed(new errors.NoRespondersError("subject"))));
  t.notOk(nats.isRefusal(failed(new errors.ClosedConnectionError())));
  t.notOk(nats.isRefusal(new errors.TimeoutError()));
  t.notOk(nats.isRefusal(new Error("JetStream system temporarily unavailable (10008)")));
});

await t.test("Redis: only a command that was not executed is a failure", async (t) => {
  for (const message of [
    "READONLY You can't write against a read only replica.",
    "LOADING Redis is loading the dataset in memory",
    "MASTERDOWN Link with MASTER is down",
    "MISCONF Errors writing to the AOF file: No space left on device",
    "OOM command not allowed when used memory > 'maxmemory'.",
    "NOREPLICAS Not enough good replicas to write.",
    "WRONGTYPE Operation against a key holding the wrong kind of value",
  ])
    t.equal(redis.isRefusal(new Error(message)), true, message);
  for (const message of [
    "Connection is closed.",
    "read ECONNRESET",
    "UNBLOCKED force unblock from blocking operation, instance state changed",
    "ERR Error running script: READONLY You can't write against a read only replica.",
  ])
    t.equal(redis.isRefusal(new Error(message)), false, message);
});

await t.test("a guest's error reply is a failure, unless its disk failed", async (t) => {
  const kindOf = (answer: Answer): Promise<string> => {
    const send: Connection["send"] = (_words, done) => done(answer);
    const session = respSession({ send } as Connection, DIALECTS.sqlite);
    return new Promise((resolve) => session.invoke("write", ["k", "v"], (it) => resolve(it.kind)));
  };
  const error = (text: string): Answer => ({ kind: "reply", reply: { kind: "error", text } });
  t.equal(await kindOf(error("FULL database or disk is full")), "fail");
  t.equal(await kindOf(error("IOERR disk I/O error")), "info");
  t.equal(await kindOf({ kind: "lost", error: "TIMEOUT" }), "info");
});
