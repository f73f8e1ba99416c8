/**
 * Tests `faultline limits --flush`, which takes a disk's fdatasync time or a file from fio or
 * pg_test_fsync. The samples were written for this test.
 */
import t from "tap";
import {
  flushTimesOf,
  summaryOf,
} from "../../../../../chaos/uses/distance/question/flush/flush.ts";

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

const defined = (engine: string, depth = 1): string =>
  `flush: (g=0): rw=write, ioengine=${engine}, iodepth=${depth}\n${TEXT}`;
const issued = (counts: string): string => `${TEXT}     issued rwts: total=0,2048,0,${counts}\n`;
const jsonJob = (fields: object, flushes = 0): string =>
  JSON.stringify({ jobs: [{ sync: { lat_ns: { percentile, N: flushes } }, ...fields }] });
const PG = `Compare file sync methods using one 8kB write:
        open_datasync                      1000.000 ops/sec    1000 usecs/op
        fdatasync                           500.000 ops/sec    2000 usecs/op
        fsync_writethrough                              n/a

Compare file sync methods using two 8kB writes:
        fdatasync                           250.000 ops/sec    4000 usecs/op
`;

await t.test("flush times that are not those of one durable write are refused", async (t) => {
  const cases: [string, RegExp][] = [
    [defined("libaio").replace("IOPS=400", "IOPS=50"), /50 IOPS is 20 ms a write/],
    [jsonJob({ "job options": { ioengine: "libaio" }, write: { iops: 50 } }), /50 IOPS is 20 ms/],
    [defined("io_uring", 16), /depth of 16/],
    [issued("1 short=0,0,0,0"), /one flush for 2048 writes/],
    [issued("0 short=64,0,0,0"), /one flush for 32 writes/],
    [TEXT.replace("IOPS=400", "IOPS=13.3k"), /one flush for 32 writes/],
    [jsonJob({ write: { total_ios: 2_048 } }, 256), /one flush for 8 writes/],
    [jsonJob({ "job options": { fdatasync: "8" } }), /one flush for 8 writes/],
    [issued("0 short=0,2047,0,0"), /sync_file_range/],
    [TEXT.replace("err= 0", "err=28"), /error 28/],
    [JSON_REPORT + JSON_REPORT, /one whole JSON/],
    [TEXT + PG, /both fio and pg_test_fsync/],
    [PG.replace("2000 usecs", "20 usecs"), /does not match/],
    [PG.replace(/.* fdatasync.*\n/, ""), /lacks pg_test_fsync's row/],
    ["64 bytes from b: icmp_seq=1 ttl=60 time=3 ms", /--ping/],
  ];
  const dir = t.testdir(Object.fromEntries(cases.map(([text], at) => [`file${at}`, text])));
  for (const [at, [, cause]] of cases.entries())
    t.throws(() => flushTimesOf([`file${at}`], dir), cause);
});

await t.test("what the series leaves out of a fio file is reported", async (t) => {
  const calm = issued("0 short=2047,0,0,0").replace("1234.5k", "9000");
  const dir = t.testdir({
    calm,
    stall: defined("libaio"),
    stallInFasterJob: calm.replaceAll("8000]", "8500]") + TEXT,
    batchedJob: calm + issued("1 short=0,0,0,0"),
    limited: defined("sync").replace("IOPS=400", "IOPS=50"),
  });
  const read = (name: string) => flushTimesOf([name], dir);
  t.strictSame(read("calm").cautions, []);
  t.strictSame(read("a=calm,b=stall").maxMs, { a: 9, b: 1_234.5 });
  t.strictSame(read("stall").cautions, [
    "stall has flushes of up to 1230 ms, too rare to reproduce.",
  ]);
  t.match(read("stallInFasterJob"), { maxMs: { a: 1_234.5 }, cautions: [/2 jobs.*job 1/] });
  t.match(read("batchedJob").cautions, [/left out; job 2 \(flush\) has one flush for 2048/]);
  t.match(read("limited").cautions, [/time that was left out/]);
});

await t.test("pg_test_fsync gives the mean of fdatasync with one write", async (t) => {
  const forms = {
    whole: PG,
    old: PG.replace(/ +\d+ usecs\/op/g, ""),
    german: "        fdatasync     500,000 Op./s    2000 µs/Op.\r\n",
    twice: PG.replace(/500\.000(.*)2000/, "800.000$1 1250") + PG,
  };
  const dir = t.testdir(forms);
  for (const name of Object.keys(forms)) {
    const flushes = flushTimesOf([`a=${name}`, "b=456 usecs/op"], dir);
    t.strictSame([[...new Set(flushes.a)], flushes.b], [[2], [0.456]], name);
    t.match(flushes, { isMean: { a: true, b: false }, cautions: [/only a mean: 2 ms/] }, name);
  }
  t.throws(() => flushTimesOf(["2,5ms"], dir), /takes a decimal point/);
  t.throws(() => flushTimesOf(["500 ops/sec"], dir), /a time in us, ms or s/);
});
