/** Lets `replay` compare a run with a record of schema 1, byte for byte. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { HISTORY_SCHEMA } from "../schemas.ts";

const HEADER_1 = '{"type":"header","schema":1,';

/** The stored file with today's version on its first line. It may be damaged in any way. */
export function currentBytes(folder: string, file: string): Buffer {
  const stored = readFileSync(join(folder, file));
  if (stored.toString("utf8", 0, HEADER_1.length) !== HEADER_1) return stored;
  const header = Buffer.from(`{"type":"header","schema":${HISTORY_SCHEMA},`);
  return Buffer.concat([header, stored.subarray(HEADER_1.length)]);
}
