/** Parses the JSON lines that the harness receives from its own processes. */
import * as v from "valibot";
import type { ControlMessage } from "../../../node/wire/control.ts";
import type { Parsed } from "../../record/parse.ts";

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const fields = v.record(v.string(), v.unknown());

/** Checking each of thousands of numbers would cost more than comparing them. */
const numbers = v.custom<readonly number[]>(Array.isArray);
const report = v.object({
  isStandalone: v.boolean(),
  written: numbers,
  range: v.nullable(
    v.object({ volume: count, from: count, to: count, filled: numbers, isLast: v.boolean() }),
  ),
});

const MessageSchema = v.variant("kind", [
  v.object({ kind: v.literal("checksums"), vm: v.string(), report }),
  v.object({ kind: v.literal("event"), seq: count, atUs: count, what: v.string(), fields }),
  v.object({ kind: v.literal("done"), id: count, fields }),
]);

export function parseControlMessage(text: string): Parsed<ControlMessage> {
  return parseWith(MessageSchema, text);
}

/** Parses one JSON text, with a readable reason on failure. */
export function parseWith<Value>(
  schema: v.GenericSchema<unknown, Value>,
  text: string,
): Parsed<Value> {
  let content: unknown;
  try {
    content = JSON.parse(text);
  } catch {
    // The text is more useful than the parser's error.
    return { ok: false, why: `not JSON: ${text.slice(0, 100)}` };
  }
  const parsed = v.safeParse(schema, content);
  if (parsed.success) return { ok: true, value: parsed.output };
  const [issue] = parsed.issues;
  return { ok: false, why: `${v.getDotPath(issue) ?? "message"}: ${issue.message}` };
}
