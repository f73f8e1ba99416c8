/** Reads the plain layout of `limits --load`. Each file has two minutes, at 1.5 and 3 MB a second. */

import t, { type Test } from "tap";
import type { Stated } from "../../../../../chaos/uses/distance/load/recording/plain.ts";
import { readUnit } from "../../../../../chaos/uses/distance/load/recording/rate-unit.ts";
import { readRecording } from "../../../../../chaos/uses/distance/load/recording/recording.ts";

const read = (t: Test, load: string, stated: Stated = {}) =>
  readRecording({ file: "load", ...stated }, t.testdir({ load }));
const rows = (head: string, first: string, second: string): string =>
  `${head}\n2026-03-02 10:00:00,${first}\n2026-03-02 10:01:00,${second}\n`;
const PLAIN = rows("time,bytes/s", "1500000", "3000000");

await t.test("exports and their re-saved copies give the same samples", async (t) => {
  const files = {
    plain: PLAIN,
    "no head": rows("", "1500000", "3e6"),
    "Grafana, formatted": rows('\ufeffsep=,\n"Time","sda"', "1.50 MB/s", "24 Mb/s"),
    "Grafana, raw":
      '"Time","rate(node_disk_written_bytes_total[1m])"\n1772445600000,1500000\n1772445660000,3000000',
    CloudWatch:
      "Id,m1\nStatusCode,Complete\nMessages,\nLabel,WriteThroughput\n2026/03/02 10:01:00,3000000\n2026/03/02 10:00:00,1500000",
    "a unit in the head": rows("time,write_MB_per_sec", "1.5", "3"),
    "a unit in the title": rows("Disk writes (kB/s)\n\ntime,sda", "1500", "3000"),
    "reads beside writes": rows("time,ReadThroughput,WriteThroughput", "9,1500000", "9,3000000"),
    "a repeated row and a total": `${PLAIN}2026-03-02 10:01:00,3000000\n,\nTotal,4500000\n`,
    "German Excel": "Zeit;kB/s\r\n02.03.2026 23:59;1.500\r\n03.03.2026 00:00;3.000,0\r\n",
    "US Excel": 'kB/s,date,time\n"1,500",3/2/26,11:59 PM\n"3,000.0",3/3/26,12:00 AM',
    "summer time": "2026-03-29T01:59:00+01:00\t1500000\n2026-03-29T03:00:00+02:00\t3000000",
    "a shell's loop": "1772445600 1500000\n1772445660 3000000\n",
  };
  for (const [name, content] of Object.entries(files)) {
    const { bytesPerSecond, lengthsMs, gaps } = (await read(t, content)).recording;
    t.same([...bytesPerSecond, ...lengthsMs, gaps], [1.5e6, 3e6, 60_000, 60_000, []], name);
  }
});

await t.test("missing rows and blank cells are gaps", async (t) => {
  const more = "2026-03-02 10:03:00,1\n2026-03-02 10:04:00,\n2026-03-04 10:04:00,1";
  const { lengthsMs, gaps } = (await read(t, PLAIN + more)).recording;
  t.same(lengthsMs, [60_000, 60_000, 60_000, 60_000]);
  t.same(gaps, [
    { sample: 2, forMs: 60_000 },
    { sample: 3, forMs: 2 * 86_400_000 },
  ]);
  t.match((await read(t, PLAIN.replace("1500000", "NaN"))).cautions, [/rows that have no value/]);
});

await t.test("a stated unit is honoured, and a missing one is noted", async (t) => {
  for (const [content, unitless] of [
    [rows("time,sda wkB/s", "1464.84375", "2929.6875")],
    [rows("time,sum(rate(node_disk_written_bytes_total[1m])) / 1000 / 1000", "1.5", "3")],
    [rows("time,rate(node_disk_written_bytes_total{device=sd-a}[1m]) * 8", "12e6", "24e6")],
    [rows("time,value,unit", "1500,kB/s", "3,MB/s")],
    [rows("time,kiloBytesPerSecond", "1500", "3000")],
    [rows("time,value,unit", "1500,kiloBytesPerSecond", "3,megaBytesPerSecond")],
    [rows("time,SSD 500 GB Bytes/sec", "1500000", "3000000")],
    [rows("time,metric,value", "write kB/s,1500", "write MB/s,3")],
    [rows("time,sda", "1500000", "3000000"), "sda"],
    [rows("time,8 * rate(x_bytes[1m])", "1500000", "3000000"), "8 * rate(x_bytes[1m])"],
  ] as const) {
    const { recording } = await read(t, content);
    t.same([...recording.bytesPerSecond, recording.unitless], [1.5e6, 3e6, unitless], content);
  }
});

await t.test("--load-unit states a unit, but cannot contradict the file", async (t) => {
  const readIn = (unit: string, load: string) => read(t, load, { unitBytes: readUnit(unit) ?? 0 });
  for (const [unit, content] of [
    ["MB/s", rows("time,Value", "1.5", "3")],
    ["B/5min", rows("time,Disk Write Bytes (Sum)", "45e7", "9e8")],
    ["10kB/s", rows("time,w/s", "150", "300")],
    ["B/s", PLAIN],
  ] as const) {
    const { bytesPerSecond, unitless } = (await readIn(unit, content)).recording;
    t.same([...bytesPerSecond, unitless], [1.5e6, 3e6, undefined], unit);
  }
  await t.rejects(readIn("kB/s", PLAIN), /another unit for line 2 than --load-unit/);
  await t.rejects(readIn("kB/min", rows("time,sda", "9 kB", "9 MB")), /all in one unit/);
  t.same(["", "kB", "mbps", "0B/s", "B/0s", "B/5ms"].map(readUnit), Array(6).fill(null));
});

await t.test("an offered name is accepted, whatever the other columns hold", async (t) => {
  const head = 'time,"{device=sda, job=node}",/dev/sdb,Memory [KB],rate(other[10s])';
  const file = rows(head, "2 MB/s,1 MB/s,5,-1", "3 MB/s,1 MB/s,5,?");
  await t.rejects(read(t, file), /--load-device: {device=sda, job=node} \(.*\/dev\/sdb \(/);
  const { recording } = await read(t, file, { device: "{device=sda, job=node},/dev/sdb" });
  t.same([...recording.bytesPerSecond, recording.gaps], [3e6, 4e6, []]);
  await t.rejects(read(t, file, { device: "Memory [KB]" }), /amount and not a rate/);
});

await t.test("--load-interval hides no gap, and drops no row", async (t) => {
  const file = ["time,B/s", ...[0, 1, 1, 3, 3].map((minute) => `10:0${minute},5000`)].join("\n");
  const { lengthsMs, gaps } = (await read(t, file, { intervalMs: 30_000 })).recording;
  t.same([lengthsMs.length, gaps], [5, [{ sample: 3, forMs: 60_000 }]]);
  await t.rejects(read(t, PLAIN, { intervalMs: 300_000 }), /a report every 60 s/);
});

await t.test("several columns are chosen or added like disks", async (t) => {
  const two = rows("time,sda,log-disk", "2 MB/s,1 MB/s", "3 MB/s,1 MB/s");
  await t.rejects(read(t, two), /--load-device: sda .*log-disk/);
  t.same((await read(t, two, { device: "sda,log-disk" })).recording.bytesPerSecond, [3e6, 4e6]);
});

await t.test("no column of rates is dropped in silence", async (t) => {
  for (const head of ["time,data,index", "time,data,provisioned-iops log", "time,,sdb"])
    await t.rejects(read(t, rows(head, "2 MB/s,30 MB/s", "3 MB/s,30 MB/s")), /--load-device/, head);
  const beside = rows("time,data B/s,read-model B/s", "2000000,9", "2000000,9");
  t.match((await read(t, beside)).cautions, [/not taken for writes: "read-model B\/s"/]);
  const numbered = ",time,B/s\n0,2026-03-02 10:00:00,5000\n1,2026-03-02 10:01:00,6000";
  t.same((await read(t, numbered)).recording.bytesPerSecond, [5_000, 6_000], "row numbers");
  await t.rejects(read(t, `${PLAIN}time,MB/s\n2026-03-02 10:02:00,30\n`), /another unit/);
  await t.resolves(read(t, `${PLAIN}time,bytes/s\n2026-03-02 10:02:00,30\n`), "the same unit");
});

await t.test("every row of a query counts, and covers at most its window", async (t) => {
  const exported = async (window: string, steps: readonly number[], query = "rate") => {
    const lines = steps.map((seconds, row) => `${1_772_445_600 + seconds},${5e6 + row}`);
    return (await read(t, [`Time,${query}(bytes_total[${window}])`, ...lines].join("\n")))
      .recording;
  };
  t.has(await exported("1m", [0, 600]), { gaps: [{ sample: 1, forMs: 540_000 }] });
  for (const [query, overlap] of [
    ["rate", 45_000],
    ["irate", undefined],
  ] as const) {
    const { lengthsMs, gaps, overlapMs } = await exported("1m", [0, 15, 30], query);
    t.same([...lengthsMs, gaps, overlapMs], [15_000, 15_000, 15_000, [], overlap], query);
  }
  await t.rejects(exported("1m", [0, 15, 15, 30, 60]), /two rows/);
});

await t.test("what may not be bytes a second is refused", async (t) => {
  for (const [content, cause] of [
    [rows("time,sda", "12.5", "14.25"), /no unit for sda/],
    [rows("Label,VolumeWriteBytes", "90000000", "180000000"), /amount and not a rate/],
    [rows("time,node_disk_written_bytes_total", "90000000", "180000000"), /amount and not a rate/],
    [rows("time,MB", "9000", "18000"), /amount and not a rate/],
    [rows("time,write_mbps", "12", "24"), /bits or bytes/],
    [rows("time,WriteIOPS", "9000", "9000"), /only WriteIOPS/],
    [rows("time,B/s", "5000", "-5000"), /"-5000" in line 3: a rate cannot be negative/],
    [rows("time,Disk Write Bytes (Sum)", "9000", "9000"), /amount and not a rate/],
    [rows("time,Disk write rate (w/s)", "9000", "9000"), /not a rate of bytes/],
    [rows("time,value,unit", "9000,Count", "9000,Count"), /not a rate of bytes/],
    [rows("time,disk K Bytes/s", "9000", "9000"), /no single unit/],
    [rows("time,Disk Write Bytes/sec (KB)", "9000", "9000"), /no single unit/],
    [rows("time,Bytes/sec / 1024", "9000", "9000"), /no single unit/],
    [rows("time,B/s (thousands)", "9000", "9000"), /no single unit/],
    [rows("time,B/s", "5000", "1,500,000"), /unreadable row in line 3/],
    [rows("time,note,B/s", "a,5000", '"b\nc",5000'), /unreadable row in line 3/],
    [rows("time,kB/s", "1.500", "3.000").replaceAll(",", ";"), /separators of thousands/],
    [`${PLAIN}2026-03-02 10:00:00,7`, /two rows for 10:00:00/],
  ] as const)
    await t.rejects(read(t, content), cause);
});
