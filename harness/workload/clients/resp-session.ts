/** A session over a RESP connection, in real or virtual time. */
import { isUtf8 } from "node:buffer";
import { invariant } from "../../../node/core/invariant.ts";
import type { Json } from "../../record/types.ts";
import type { SystemSession } from "../../rig/connection.ts";
import { BAD_REPLY } from "../choice.ts";
import type { Answer, Connection } from "../connection.ts";
import type { Ending } from "../contract.ts";
import type { Dialect, Method } from "./dialects.ts";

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
