/** Remote calls as JSON lines over a pair of streams. A HarnessError keeps its code and hint. */
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { type BirpcReturn, createBirpc } from "birpc";
import { decodeError, encodeError, type SentError } from "../../support/errors.ts";

export function connectRpc<Remote extends object, Own extends object>(
  own: Own,
  input: Readable,
  output: Writable,
): BirpcReturn<Remote, Own> {
  // A peer that has gone shows as the end of `input`.
  const ignore = (): void => undefined;
  output.on("error", ignore);
  return createBirpc<Remote, Own>(own, {
    timeout: -1,
    post: (line: string) => void output.write(`${line}\n`),
    on: (take) => void createInterface({ input }).on("line", take).on("error", ignore),
    serialize: (message) => JSON.stringify(message, replace),
    deserialize: (line: string): unknown => JSON.parse(line, revive),
  });
}

function replace(_key: string, value: unknown): unknown {
  return value instanceof Error ? { $error: encodeError(value) } : value;
}

function revive(_key: string, value: unknown): unknown {
  const isError = typeof value === "object" && value !== null && "$error" in value;
  return isError ? decodeError(value.$error as SentError) : value;
}
