/** Remote calls as JSON lines over a pair of streams. A HarnessError keeps its code and hint. */
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { type BirpcReturn, createBirpc } from "birpc";
import { HarnessError } from "../../support/errors.ts";

type SentError = Pick<HarnessError, "message" | "hint"> & Partial<Pick<HarnessError, "code">>;

export function connectRpc<Remote extends object, Own extends object>(
  own: Own,
  input: Readable,
  output: Writable,
): BirpcReturn<Remote, Own> {
  // A peer that has gone shows as the end of `input`.
  output.on("error", () => undefined);
  return createBirpc<Remote, Own>(own, {
    timeout: -1,
    post: (line: string) => void output.write(`${line}\n`),
    on: (take) => void createInterface({ input }).on("line", take),
    serialize: (message) => JSON.stringify(message, encodeError),
    deserialize: (line: string): unknown => JSON.parse(line, decodeError),
  });
}

function encodeError(_key: string, value: unknown): unknown {
  if (!(value instanceof Error)) return value;
  const known = value instanceof HarnessError ? { code: value.code, hint: value.hint } : {};
  return { $error: { message: value.message, ...known } };
}

function decodeError(_key: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || !("$error" in value)) return value;
  const { code, message, hint } = value.$error as SentError;
  return code === undefined ? new Error(message) : new HarnessError(code, message, { hint });
}
