/** Reads the mean time of one write and its fdatasync from the output of pg_test_fsync. */
import { inMs, REAL_FLUSH_MIN_MS, type Reading, type Refuse } from "./reading.ts";

/** The method, its rate and, from PostgreSQL 9.3, its microseconds. The units are translated. */
const ROW =
  /\b(open_datasync|fdatasync|fsync_writethrough) (\d+[.,]\d{3}) ?[^\d/]+\/\D+(?:(\d+) ?[^\d/]+\/)?/;
const HEADING = /methods using (one|two)\b/i;

/** Of several runs, the slowest counts. Null for the output of another tool. */
export function readPgTestFsync(text: string, refuse: Refuse): Reading | null {
  const lines = text.split(/[\r\n]+/).map((line) => line.replace(/\s+/g, " "));
  const methods = lines.flatMap((line) => ROW.exec(line)?.[1] ?? []);
  if (methods.length === 0) return null;
  const means = meansOf(lines, refuse);
  if (means.length === 0) refuse("lacks pg_test_fsync's row for fdatasync with one 8kB write");
  const ms = Math.max(...means);
  if (ms < REAL_FLUSH_MIN_MS)
    refuse("has flushes that did not wait for a disk: give pg_test_fsync -f a file on that disk");
  const cautions = [
    `gives only a mean: ${inMs(ms)} for fdatasync. Slower flushes are unknown; fio measures them.`,
  ];
  if (means.length > 1)
    cautions.push(`has ${means.length} times for fdatasync. The slowest counts.`);
  if (methods.includes("fsync_writethrough"))
    cautions.push("also times fsync_writethrough, so its fdatasync may end in the disk's cache.");
  return { percentiles: [{ percent: 50, ms }], maxMs: ms, isMean: true, cautions };
}

/** Leaves out the table for two writes, unless its heading is missing or translated. */
function meansOf(lines: readonly string[], refuse: Refuse): number[] {
  let writes = "one";
  return lines.flatMap((line) => {
    writes = HEADING.exec(line)?.[1]?.toLowerCase() ?? writes;
    const [, method, rate = "", microseconds] = ROW.exec(line) ?? [];
    if (method !== "fdatasync" || writes !== "one") return [];
    const ms = 1_000 / Number(rate.replace(",", "."));
    // Both columns are rounded.
    const isConsistent =
      microseconds === undefined || Math.abs(Number(microseconds) / 1_000 - ms) <= 0.001 + ms / 100;
    if (!isConsistent || !Number.isFinite(ms))
      refuse("has a rate of fdatasync that does not match its time");
    return ms;
  });
}
