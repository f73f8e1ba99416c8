/** Reads the files of `limits --load`. Each has two samples of 10 s, at 1 and 3 MiB a second. */

import { gzipSync } from "node:zlib";
import t, { type Test } from "tap";
import {
  type RecordingFile,
  readRecording,
} from "../../../../../chaos/uses/distance/load/recording/recording.ts";
import { describeMoment, spanOf } from "../../../../../reports/limits/load.ts";
import { IOSTAT_BANNER, iostatReport } from "../../../../support/iostat.ts";

const IOSTAT =
  IOSTAT_BANNER + iostatReport(0, 999) + iostatReport(10, 1_024) + iostatReport(20, 3_072);
const sar = (stamps: readonly string[], average = "Average:"): string =>
  `Linux 3.10.0 (db) \t02.03.2026 \t_x86_64_\n\n${stamps[0]} DEV tps wr_sec/s %util
${stamps[1]} dev8-0 1,00 2048,00 1,00\n${stamps[1]} dev8-1 1,00 2048,00 1,00
${stamps[2]} dev8-0 1,00 6144,00 1,00\n${average} dev8-0 1,00 4096,00 1,00
${stamps[0]} IFACE rxpck/s txpck/s %ifutil\n${stamps[1]} eth0 1,00 9999,00 1,00\n`;
const JSON_TEXT = JSON.stringify({
  sysstat: {
    hosts: [
      {
        statistics: [99, 1, 3].map((mib, at) => ({
          timestamp: `2026-03-02T00:00:${at}0+0100`,
          disk: [{ disk_device: "nvme0n1", "wMB/s": mib }],
        })),
      },
    ],
  },
});
const counter = (disk: string): string => `"\\\\DB\\${disk}\\Disk Write Bytes/sec"`;
const PERFMON = [
  `"(PDH-CSV 4.0) (UTC)(0)",${["PhysicalDisk(0 C:)", "PhysicalDisk(_Total)", "LogicalDisk(C:)"].map(counter).join()}`,
  ...[" ", "1048576.0", "3145728.0"].map(
    (bytes, at) => `"03/02/2026 00:00:${at}0.000"${`,"${bytes}"`.repeat(3)}`,
  ),
].join("\r\n");

const read = (t: Test, content: string | Buffer, options: Partial<RecordingFile> = {}) =>
  readRecording({ file: "load", ...options }, t.testdir({ load: content }));

await t.test("every format gives the same samples, and counts a write once", async (t) => {
  const files = {
    iostat: IOSTAT,
    "UTF-16": Buffer.from(`\ufeff${IOSTAT.replaceAll("\n", "\r\n")}`, "utf16le"),
    "decimal commas": IOSTAT.replaceAll(".", ","),
    "wrapped names": IOSTAT.replaceAll("dm-0", "data-logs\n"),
    "cut in its last row": IOSTAT + iostatReport(30, 5_000).slice(0, -60),
    JSON: JSON_TEXT,
    "JSON without its end": JSON_TEXT.slice(0, -6),
    "sar over midnight": sar(["11:59:50 PM", "12:00:00 AM", "12:00:10 AM"]),
    "sar in Chinese": sar(["11时29分20秒", "11时29分30秒", "11时29分40秒"], "平均时间:"),
    perfmon: PERFMON,
    esxtop: `"(PDH-CSV 4.0) (UTC)(0)","\\\\esx\\Virtual Disk(db)\\MBytes Written/sec"
"03/02/2026 10:00:10","1.00"\n"03/02/2026 10:00:20","3.00"`,
    "perfmon in German": PERFMON.replaceAll(",", ";")
      .replaceAll(".0", ",0")
      .replaceAll("Disk Write Bytes/sec", "Bytes geschrieben/s"),
  };
  for (const [name, content] of Object.entries(files)) {
    const { bytesPerSecond, lengthsMs } = (await read(t, content)).recording;
    t.same(
      [bytesPerSecond, lengthsMs],
      [
        [2 ** 20, 3 * 2 ** 20],
        [10_000, 10_000],
      ],
      name,
    );
  }
});

await t.test("a gzipped file opens by its name", async (t) => {
  const packed = gzipSync(IOSTAT);
  const folder = t.testdir({ "load.gz": packed, "cut.gz": packed.subarray(0, 60) });
  const { recording } = await readRecording({ file: "load.gz" }, folder);
  t.same(recording.bytesPerSecond, [2 ** 20, 3 * 2 ** 20]);
  await t.rejects(readRecording({ file: "cut.gz" }, folder), /gzip data is truncated/);
});

await t.test("separate disks are added only on request, and layers never", async (t) => {
  const two = IOSTAT.replaceAll("dm-0", "sdb");
  await t.rejects(read(t, two), /--load-device: sdb \(2.1 MB\/s\), sda /);
  t.equal((await read(t, two, { device: "/dev/sda,sdb" })).recording.bytesPerSecond[0], 2 ** 21);
  for (const layer of ["dm-0", "sda1", "md0", "vg-data"])
    await t.rejects(
      read(t, IOSTAT.replaceAll("dm-0", layer), { device: `sda,${layer}` }),
      /cannot be added/,
    );
  await t.rejects(read(t, PERFMON, { device: "0 C:,C:" }), /cannot be added/);
});

await t.test("no volume is dropped silently", async (t) => {
  const elsewhere = PERFMON.replace("LogicalDisk(C:)", "LogicalDisk(L:)");
  await t.rejects(read(t, elsewhere), /--load-device: .*0 C: .* L: /);
  t.equal((await read(t, elsewhere, { device: "0 C:,L:" })).recording.bytesPerSecond[0], 2 ** 21);
  t.match((await read(t, IOSTAT)).recording.source, /^sda .*taken to include dm-0/);
});

await t.test("a first report counts without a banner, and is named with one", async (t) => {
  const reports = iostatReport(0, 4_096) + iostatReport(10, 1_024) + iostatReport(20, 3_072);
  t.same((await read(t, reports)).recording.bytesPerSecond, [2 ** 22, 2 ** 20, 3 * 2 ** 20]);
  const { recording, cautions } = await read(t, IOSTAT_BANNER + reports);
  t.has(recording, { leftOutPeak: 2 ** 22, lengthsMs: [10_000, 10_000] });
  t.match(cautions, [/highest rate, 4.19 MB\/s, in a first report.*-y/]);
  const usual = await read(t, IOSTAT);
  t.same(usual.cautions, []);
  t.match(usual.recording.source, /without its first report/);
});

await t.test("a late report keeps its length, and a restart leaves a gap", async (t) => {
  const later = iostatReport(3_600, 1) + iostatReport(3_610, 1);
  const late = await read(t, IOSTAT + later);
  t.hasStrict(late.recording, { lengthsMs: [10_000, 10_000, 3_580_000, 10_000] });
  t.same(late.recording.gaps, []);
  t.match(late.cautions, [/late report at 03\/02\/2026 01:00:00/]);
  const { recording, cautions } = await read(t, IOSTAT + IOSTAT_BANNER + later);
  t.equal(spanOf(recording), 30_000);
  t.same(recording.gaps, [{ sample: 2, forMs: 3_580_000 }]);
  t.equal(describeMoment(30_000, recording), "03/02/2026 01:00:10");
  t.match(cautions, [/the gap of 60 min after 03.02.2026 00:00:20/]);
  const untimed = await read(t, IOSTAT + IOSTAT, { intervalMs: 10_000 });
  t.same(untimed.recording.gaps, [{ sample: 2, forMs: null }]);
});

await t.test("sar's days join at midnight, and a missing day is a gap", async (t) => {
  const first = sar(["23:40:00", "23:50:00", "00:00:00"]);
  const next = (date: string) =>
    first + sar(["00:00:00", "00:10:00", "00:20:00"]).replace("02.03.2026", date);
  t.same((await read(t, next("03.03.2026"))).recording.gaps, []);
  t.same((await read(t, next("04.03.2026"))).recording.gaps, [{ sample: 2, forMs: 86_400_000 }]);
});

await t.test("a change of the clock is neither a late report nor a gap", async (t) => {
  const forward = sar(["01:40:00", "01:50:00", "03:00:00"]);
  for (const [content, lastMs] of [
    [forward.replace("02.03.2026", "29.03.2026"), 600_000],
    [forward, 4_200_000],
    [sar(["02:40:00", "02:50:00", "02:00:00"]), 600_000],
  ] as const) {
    const { lengthsMs, gaps } = (await read(t, content)).recording;
    t.same([lengthsMs, gaps], [[600_000, lastMs], []]);
  }
});

await t.test("a format that is not read is refused with the plain layout", async (t) => {
  for (const content of [
    "10:00:00 tps rtps wtps bread/s bwrtn/s\n10:01:00 1.00 1.00 1.00 2.00 2.00",
    "AAA,progname,nmon\nZZZZ,T0001,10:00:00,02-MAR-2026\nDISKWRITE,T0001,5.0",
    "Disks: % tm_act Kbps tps Kb_read Kb_wrtn\nhdisk0 1.0 2.0 3.0 4 5",
    "device r/s w/s kr/s kw/s wait\nsd0 1.0 2.0 3.0 4.0 0.0",
    '{\n"Datapoints": [\n{\n"Timestamp": "2026-03-02T10:00:00Z",\n"Sum": 5000\n}]}',
    "some notes",
  ])
    await t.rejects(read(t, content), /format that is not read.*time,writes B\/s/);
  for (const content of [
    "# hostname;interval;timestamp;DEV;tps;wkB/s\ndb;60;2026-03-02 10:01:00 UTC;sdb;1.00;2.00",
    "now | wal_records | wal_bytes\n2026-03-02 10:00:00 | 5 | 9000",
  ])
    await t.rejects(read(t, content), /Choose with --load-device/, "no column is guessed");
  await t.rejects(read(t, IOSTAT, { unitBytes: 1 }), /leave out --load-unit/);
});

await t.test("a file that cannot be trusted is refused with the cause", async (t) => {
  const untimed = IOSTAT.replace(/^03.*\n/gm, "");
  t.same((await read(t, untimed, { intervalMs: 500 })).recording.lengthsMs, [500, 500]);
  for (const [content, cause] of [
    [untimed, /--load-interval/],
    [IOSTAT_BANNER + iostatReport(0, 1), /since boot/],
    [IOSTAT.replace("1024.00", "10x4"), /unreadable row in line 11/],
    [[30, 20, 10].map((second) => iostatReport(second, 1)).join(""), /out of order/],
    [PERFMON.replaceAll("Write", "Read"), /has no counter/],
    [PERFMON.replace("1048576.0", "1,048"), /separators/],
    [gzipSync(IOSTAT), /must be named \.gz/],
    ["", /is empty/],
  ] as const)
    await t.rejects(read(t, content), cause);
});
