/** Lets `replay` compare a run with a record of a lower schema, byte for byte. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isFields } from "../parse.ts";
import { parseJson } from "../reader.ts";
import { RUN_FILES } from "../run-folder.ts";
import { EVENTS_SCHEMA, HISTORY_SCHEMA, knownSchema } from "../schemas.ts";

/** How a history and an events file of a lower schema begin, and how they would today. */
const BEGINNINGS = [
  ['{"type":"header","schema":1,', `{"type":"header","schema":${HISTORY_SCHEMA},`],
  ['{"type":"header","schema":2,', `{"type":"header","schema":${HISTORY_SCHEMA},`],
  ['{"at":', `{"schema":${EVENTS_SCHEMA},"at":`],
] as const;

/**
 * The stored file with today's version on its first line. It may be damaged in any way.
 *
 * @throws HarnessError BAD_RECORD if a newer release wrote it
 */
export function currentBytes(folder: string, file: string): Buffer {
  const path = join(folder, file);
  const stored = readFileSync(path);
  const first = parseJson(stored.toString("utf8", 0, stored.indexOf("\n")));
  const schema = first.ok && isFields(first.value) ? first.value["schema"] : undefined;
  if (typeof schema === "number")
    knownSchema(schema, file === RUN_FILES.history ? HISTORY_SCHEMA : EVENTS_SCHEMA, path);
  for (const [then, now] of BEGINNINGS) {
    if (stored.toString("utf8", 0, then.length) === then)
      return Buffer.concat([Buffer.from(now), stored.subarray(then.length)]);
  }
  return stored;
}
