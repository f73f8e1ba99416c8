/**
 * Copies a SQLite database out of a service that may be writing to it. Nothing can lock it from
 * outside, so its files are read again and again, until the readings prove one of them whole.
 */
import type { NoResult, ServicePath, Services } from "../../../rig/services.ts";

/** A file that does not exist is empty. */
export interface SqliteFiles {
  readonly database: Buffer;
  readonly journal: Buffer;
  readonly wal: Buffer;
}

/** It has the salts, which change whenever the log starts again from its first frame. */
const WAL_HEADER_BYTES = 32;

/** @param database its first reading */
export async function copySqlite(
  services: Services,
  { service, path, timeoutMs }: ServicePath,
  database: Buffer,
): Promise<SqliteFiles | NoResult> {
  const deadline = performance.now() + timeoutMs;
  const read = async (suffix: string): Promise<Buffer | NoResult> => {
    const leftMs = Math.max(1, Math.ceil(deadline - performance.now()));
    const found = await services.inspect({ service, path: path + suffix, timeoutMs: leftMs });
    if ("error" in found) return found;
    return found.kind === "file" ? found.bytes : Buffer.alloc(0);
  };
  const changing = { error: `${path} changed during every attempt to copy it` };
  let readings: readonly SqliteFiles[] = [];
  while (performance.now() < deadline) {
    const reading = await readAll(read, readings.length === 0 ? database : await read(""));
    if ("error" in reading) return readings.length < 2 ? reading : changing;
    readings = [reading, ...readings.slice(0, 2)];
    const whole = wholeAmong(readings);
    if (whole !== undefined) return whole;
  }
  return readings.length < 2 ? { error: "TIMEOUT" } : changing;
}

/** The log is read after the database, into which a checkpoint copies its pages. */
async function readAll(
  read: (suffix: string) => Promise<Buffer | NoResult>,
  database: Buffer | NoResult,
): Promise<SqliteFiles | NoResult> {
  if ("error" in database) return database;
  const [journal, wal] = await Promise.all([read("-journal"), read("-wal")]);
  if ("error" in journal) return journal;
  return "error" in wal ? wal : { database, journal, wal };
}

/**
 * If two readings in a row are equal, the files were like that between them. If the log has not
 * started again around a reading, it has every page that a checkpoint changed during that reading.
 *
 * @param readings the latest first
 */
function wholeAmong([after, middle, before]: readonly SqliteFiles[]): SqliteFiles | undefined {
  if (after === undefined || middle === undefined) return undefined;
  const names = ["database", "journal", "wal"] as const;
  if (names.every((name) => after[name].equals(middle[name]))) return middle;
  if (before === undefined || middle.wal.length < WAL_HEADER_BYTES) return undefined;
  const headerOf = ({ wal }: SqliteFiles): Buffer => wal.subarray(0, WAL_HEADER_BYTES);
  return [before, after].every((it) => headerOf(it).equals(headerOf(middle))) ? middle : undefined;
}
