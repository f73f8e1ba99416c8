/**
 * Maps client methods such as `read` and `cas` to commands in RESP, the Redis protocol. The
 * built-in WebAssembly guests (the applications in the VM) both speak RESP, but each has its own
 * commands: its dialect. `respSession` applies one to a connection.
 */

import { isUtf8 } from "node:buffer";
import { invariant } from "../../../node/core/invariant.ts";
import type { Json } from "../../record/types.ts";
import type { SystemSession } from "../../rig/connection.ts";
import type { Ending } from "../contract.ts";
import { BAD_REPLY } from "../history/choice.ts";
import type { Answer, Connection } from "./connection.ts";
import type { Reply } from "./resp.ts";

export interface Method {
  command(...args: never[]): readonly string[];
  /** Undefined: the reply does not fit the command. */
  result(reply: Reply): Json | undefined;
}

export type Dialect = Readonly<Record<string, Method>>;

const nullIf =
  (kind: Reply["kind"]): Method["result"] =>
  (reply) =>
    reply.kind === kind ? null : undefined;

function textsIn(reply: Reply): readonly string[] | undefined {
  if (reply.kind !== "array") return undefined;
  const texts = (reply.items ?? []).map((item) => (item.kind === "bulk" ? item.text : null));
  return texts.every((text) => text !== null) ? texts : undefined;
}

/** SET replies with nil where its condition does not hold. */
function wasSet(reply: Reply): boolean | undefined {
  if (reply.kind === "simple") return true;
  return reply.kind === "bulk" && reply.text === null ? false : undefined;
}

const ping: Method = { command: () => ["PING"], result: nullIf("simple") };

const kv = {
  ping,
  read: {
    command: (key: string) => ["GET", key],
    result: (reply) => (reply.kind === "bulk" ? reply.text : undefined),
  },
  /** `filler` enters the guest's log, but not its data. */
  write: {
    command: (key: string, value: string, filler = "") =>
      filler === "" ? ["SET", key, value] : ["MSET", key, filler, key, value],
    result: nullIf("simple"),
  },
  /** A write that leaves nothing behind, with which the console measures downtime. */
  touch: { command: (key: string) => ["SET", key, "probe", "EX", "5"], result: nullIf("simple") },
  cas: {
    command: (key: string, expected: string | null, value: string) =>
      expected === null ? ["SET", key, value, "NX"] : ["SET", key, value, "IFEQ", expected],
    result: wasSet,
  },
  append: {
    command: (key: string, value: string) => ["RPUSH", key, value],
    result: nullIf("integer"),
  },
  list: { command: (key: string) => ["LRANGE", key, "0", "-1"], result: textsIn },
  delete: { command: (key: string) => ["DEL", key], result: nullIf("integer") },
} satisfies Dialect;

const KV_TABLE = "CREATE TABLE IF NOT EXISTS faultline_kv (k TEXT PRIMARY KEY, v TEXT)";
const quote = (text: string): string => `'${text.replaceAll("'", "''")}'`;
const onTable = (statement: string): readonly string[] => ["SQL", `${KV_TABLE}; ${statement}`];
const insert = (key: string, value: string, otherwise: string): string =>
  `INSERT INTO faultline_kv VALUES (${quote(key)}, ${quote(value)}) ON CONFLICT (k) DO ${otherwise}`;

function cellOf(reply: Reply): string | number | null | undefined {
  if (reply.kind === "integer") return reply.value;
  return reply.kind === "bulk" ? reply.text : undefined;
}

/** A statement without a result has no rows. */
function rowsIn(reply: Reply): readonly (readonly (string | number | null)[])[] | undefined {
  if (reply.kind !== "array") return reply.kind === "bulk" ? undefined : [];
  const rows = (reply.items ?? []).map((row) =>
    row.kind === "array" ? (row.items ?? []).map(cellOf) : [undefined],
  );
  return rows.every((row) => row.every((cell) => cell !== undefined)) ? rows : undefined;
}

const sqlWrite = {
  command: (key: string, value = "probe") =>
    onTable(insert(key, value, "UPDATE SET v = excluded.v")),
  result: (reply) => rowsIn(reply) && null,
} satisfies Method;

const sqlite: Dialect = {
  ping,
  read: {
    command: (key: string) => onTable(`SELECT v FROM faultline_kv WHERE k = ${quote(key)}`),
    result(reply) {
      const rows = rowsIn(reply);
      const value = rows?.[0]?.[0] ?? null;
      return rows === undefined || typeof value === "number" ? undefined : value;
    },
  },
  write: sqlWrite,
  touch: sqlWrite,
  cas: {
    command(key: string, expected: string | null, value: string) {
      if (expected === null) return onTable(insert(key, value, "NOTHING RETURNING 1"));
      const condition = `k = ${quote(key)} AND v = ${quote(expected)}`;
      return onTable(`UPDATE faultline_kv SET v = ${quote(value)} WHERE ${condition} RETURNING 1`);
    },
    result: (reply) => rowsIn(reply)?.some(() => true),
  },
  execute: { command: (text: string) => ["SQL", text], result: rowsIn },
  /** SQLite is always serializable, which satisfies every weaker level. */
  sql: {
    command: (statements: readonly string[]) => ["SQL", `BEGIN; ${statements.join("; ")}; COMMIT`],
    result: rowsIn,
  },
};

const uncached: Dialect = { ping, read: kv.read, write: kv.write, cas: kv.cas };

export const DIALECTS = { kv, sqlite, uncached } as const;

/** A session over a RESP connection, in real or virtual time. */
export function respSession(connection: Connection, dialect: Dialect): SystemSession {
  return {
    isOpen: () => connection.isOpen(),
    invoke(name, args, done) {
      const method = dialect[name];
      invariant(method !== undefined, "a workload calls only what its client offers");
      const words = method.command(...(args as never[])).map(toBytes);
      connection.send(words, (answer) => done(endingOf(answer, name, method)));
    },
    close: () => connection.close(),
  };
}

/** A commit that hit a disk error may still be on the disk. */
const DISK_ERROR = /IOERR|I\/O error/;

/** Any other error reply is a definite failure: a guest sends one only if nothing has changed. */
function endingOf(answer: Answer, name: string, method: Method): Ending {
  if (answer.kind === "lost") return { kind: "info", error: answer.error };
  const { reply } = answer;
  if (reply.kind === "error")
    return { kind: DISK_ERROR.test(reply.text) ? "info" : "fail", error: reply.text };
  const value = method.result(reply);
  if (value !== undefined) return { kind: "ok", value: fromBytes(value) };
  const error = `${BAD_REPLY}: a ${name} was answered with a reply of kind ${reply.kind}`;
  return { kind: "info", error };
}

const NOT_ASCII = /[\u0080-\uffff]/;

/** The connection takes one character per byte. Text travels as UTF-8. */
function toBytes(text: string): string {
  return NOT_ASCII.test(text) ? Buffer.from(text).toString("latin1") : text;
}

/** Bytes that are not UTF-8 stay as they are, so that a damaged value can be read. */
function fromBytes(value: Json): Json {
  if (Array.isArray(value)) return value.map(fromBytes);
  if (typeof value !== "string" || !NOT_ASCII.test(value)) return value;
  const bytes = Buffer.from(value, "latin1");
  return isUtf8(bytes) ? bytes.toString() : value;
}
