/**
 * Tests `faultline limits --flush`, which takes a disk's fdatasync time or a file of fio output.
 * The samples were written for this test.
 */
import t from "tap";
import { flushTimesOf, summaryOf } from "../../../chaos/experiments/limits/flush/flush.ts";

const TEXT = `flush: (groupid=0, jobs=1): err= 0: pid=7
  write: IOPS=400, BW=900KiB/s (920kB/s)(22.0MiB/25000msec); 0 zone resets
    clat (usec): min=4, max=60, avg=22.10, stdev=9.71
    clat percentiles (usec):
     |  1.00th=[    6], 50.00th=[   21], 99.00th=[   44]
  fsync/fdatasync/sync_file_range:
    sync (usec): min=900, max=1234.5k, avg=2400.23, stdev=1800.93
    sync percentiles (usec):
     |  1.00th=[ 1000], 50.00th=[ 2000],
     | 99.00th=[ 8000], 99.50th=[ 8000]
  cpu          : usr=0.00%, sys=4.38%, ctx=1333, majf=0, minf=14
`;
const percentile = { "1.000000": 1e6, "50.000000": 2e6, "99.000000": 8e6, "99.500000": 8e6 };
const JSON_REPORT = JSON.stringify({ jobs: [{ sync: { lat_ns: { percentile } } }] }, null, 2);

const FORMS = {
  text: TEXT,
  "text from Windows": Buffer.from(`\ufeff${TEXT.replaceAll("\n", "\r\n")}`, "utf16le"),
  "text in milliseconds": TEXT.replace(
    "sync percentiles (usec)",
    "sync percentiles (msec)",
  ).replaceAll("000]", "]"),
  "text with a faster job": TEXT.replaceAll("000]", "00]") + TEXT,
  "quoted text": TEXT.replace(/^/gm, "> "),
  json: JSON_REPORT,
  "json after a note": `note: both iodepth >= 1 and synchronous I/O engine are selected\n${JSON_REPORT}`,
  both: JSON_REPORT + TEXT,
};

await t.test("every form of fio's output gives the same flush times", async (t) => {
  const dir = t.testdir(FORMS);
  for (const name of Object.keys(FORMS)) {
    const [summary] = summaryOf(flushTimesOf([name], dir));
    t.same([summary?.p50Ms.toFixed(1), summary?.p99Ms.toFixed(1)], ["2.0", "8.0"], name);
  }
});

await t.test("each site may have its own disk", async (t) => {
  const dir = t.testdir({ "fio.txt": TEXT });
  for (const given of [["a=1ms", "b=5ms"], ["a=1ms,b=5ms"], ["1ms", "B=0.005s"]])
    t.has(flushTimesOf(given, dir), { a: [1], b: [5], maxMs: { a: 1, b: 5 } });
  t.match(flushTimesOf(["a=500us", "b=fio.txt"], dir), { a: [0.5], b: { length: 500 } });
});

await t.test("input without usable flush times is refused, with flag and cause", async (t) => {
  const dir = t.testdir({
    empty: "",
    unsynced: TEXT.split("  fsync")[0] ?? "",
    cut: JSON_REPORT.slice(0, -9),
    partial: TEXT.replace(" 50.00th=[ 2000],", ""),
    submitted: TEXT.replace("sync percentiles (usec)", "sync percentiles (nsec)").replaceAll(
      "000]",
      "0]",
    ),
    direct: TEXT.replace("avg=22.10", "avg=9000.10"),
  });
  for (const [given, cause] of [
    ["empty", /has no percentiles/],
    ["unsynced", /has no percentiles/],
    ["cut", /one whole JSON report/],
    ["partial", /lacks the 50th/],
    ["submitted", /--ioengine=sync/],
    ["direct", /spent its time in the writes/],
    ["missing", /cannot read/],
    ["2", /needs a unit/],
    ["0ms", /over 0/],
    ["a=2ms", /no time for site b/],
    ["a=2ms,a=3ms", /twice/],
  ] as const)
    t.throws(() => flushTimesOf([given], dir), new RegExp(`^--flush .*${cause.source}`), given);
});
