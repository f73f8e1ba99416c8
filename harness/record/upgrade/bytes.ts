/** Lets `replay` compare a run with a record of schema 1, byte for byte. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { EVENTS_SCHEMA, HISTORY_SCHEMA } from "../schemas.ts";

/** How a history and an events file of schema 1 begin, and how they would today. */
const BEGINNINGS = [
  ['{"type":"header","schema":1,', `{"type":"header","schema":${HISTORY_SCHEMA},`],
  ['{"at":', `{"schema":${EVENTS_SCHEMA},"at":`],
] as const;

/** The stored file with today's version on its first line. It may be damaged in any way. */
export function currentBytes(folder: string, file: string): Buffer {
  const stored = readFileSync(join(folder, file));
  for (const [then, now] of BEGINNINGS) {
    if (stored.toString("utf8", 0, then.length) === then)
      return Buffer.concat([Buffer.from(now), stored.subarray(then.length)]);
  }
  return stored;
}
