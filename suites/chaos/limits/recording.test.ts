/** Reads the files of `limits --load`. Each has two samples of 10 s, at 1 and 3 MiB a second. */

import { gzipSync } from "node:zlib";
import t, { type Test } from "tap";
import {
  type RecordingFile,
  readRecording,
} from "../../../chaos/experiments/limits/load/recording/recording.ts";
import { describeMoment, spanOf } from "../../../reports/limits/load.ts";
import { iostatReport } from "../../support/iostat.ts";

const IOSTAT = iostatReport(0, 99_999) + iostatReport(10, 1_024) + iostatReport(20, 3_072);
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
    gzipped: gzipSync(IOSTAT),
    "UTF-16": Buffer.from(`\ufeff${IOSTAT.replaceAll("\n", "\r\n")}`, "utf16le"),
    "decimal commas": IOSTAT.replaceAll(".", ","),
    "wrapped names": IOSTAT.replaceAll("dm-0", "data-logs\n"),
    "cut in its last row": IOSTAT + iostatReport(30, 5_000).slice(0, -60),
    JSON: JSON_TEXT,
    "JSON without its end": JSON_TEXT.slice(0, -6),
    "sar over midnight": sar(["11:59:50 PM", "12:00:00 AM", "12:00:10 AM"]),
    "sar in Chinese": sar(["11时29分20秒", "11时29分30秒", "11时29分40秒"], "平均时间:"),
    perfmon: PERFMON,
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

await t.test("a gap is cut out, and later samples keep their time", async (t) => {
  const { recording, cautions } = await read(
    t,
    IOSTAT + iostatReport(3_600, 1) + iostatReport(3_610, 1),
  );
  t.equal(spanOf(recording), 40_000);
  t.equal(describeMoment(40_000, recording), "03/02/2026 01:00:10");
  t.match(cautions, [/has a gap/]);
});

await t.test("a file that cannot be trusted is refused with the cause", async (t) => {
  const untimed = IOSTAT.replace(/^03.*\n/gm, "");
  t.same((await read(t, untimed, { intervalMs: 500 })).recording.lengthsMs, [500, 500]);
  for (const [content, cause] of [
    [untimed, /--load-interval/],
    [iostatReport(0, 1), /since boot/],
    [IOSTAT.replace("1024.00", "10x4"), /unreadable row in line 9/],
    [[30, 20, 10].map((second) => iostatReport(second, 1)).join(""), /out of order/],
    [PERFMON.replaceAll("Write", "Read"), /has no counter/],
    [PERFMON.replace("1048576.0", "1,048"), /separators/],
    [gzipSync(IOSTAT).subarray(0, 60), /gzip data is truncated/],
    ["", /has no bytes written/],
  ] as const)
    await t.rejects(read(t, content), cause);
});
