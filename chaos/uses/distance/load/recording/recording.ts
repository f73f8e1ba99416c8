/** Reads the file of `--load`: the bytes that a disk took over time, from a monitor or its export. */

import { resolve } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { escapeControls } from "../../../../../harness/support/input/escape.ts";
import { MIB, streamText } from "../../../../../harness/support/input/text-file.ts";
import { UsageError } from "../../../../../harness/support/usage-error.ts";
import { BLOCK_SIZE } from "../../../../../node/core/units.ts";
import type { Recording } from "../../../../../reports/limits/load.ts";
import { describeBytes } from "../../../../../reports/limits/units.ts";
import { peakOf, RANGES } from "../series.ts";
import { assumedVolumesOf, chooseDevices } from "./devices.ts";
import { IostatJsonReader } from "./iostat-json.ts";
import { PERFMON_HEAD, PerfmonReader } from "./perfmon.ts";
import { ASK_UNIT, plainReaderOf, type Stated } from "./plain.ts";
import { isSysstat, SysstatReader } from "./sysstat.ts";
import { type Reader, type Refuse, Table, type Tool } from "./table.ts";
import { seriesOf } from "./timeline.ts";

export interface RecordingFile extends Stated {
  readonly file: string;
}

export interface Reading {
  readonly recording: Recording;
  /** Whole sentences. */
  readonly cautions: readonly string[];
}

const HINT = "Example: iostat -dxt 1 > load.txt; faultline limits --rtt 30ms --load load.txt";
const UNREAD =
  'is in a format that is not read. Give the output of Linux\'s iostat -x or sar -d, perfmon\'s CSV, or a CSV with a time and bytes a second: the head "time,writes B/s", and rows such as "2026-03-02 10:00:00,5000000"';
/** The format shows within this many characters. */
const OPENING = 16_384;
/** A head of perfmon can have tens of thousands of counters. */
const LINE_MAX = 8 * MIB;
const VOLUMES_LISTED_MAX = 3;

/** @throws UsageError */
export async function readRecording(
  { file, ...stated }: RecordingFile,
  cwd: string,
  signal?: AbortSignal,
): Promise<Reading> {
  const refuse: Refuse = (why) => {
    throw new UsageError(escapeControls(`--load ${file} ${why}`), HINT);
  };
  const table = new Table(refuse);
  const tool = await fill(table, streamText(resolve(cwd, file), signal), stated);
  const { device, intervalMs, unitBytes } = stated;
  if (unitBytes !== undefined && tool !== "CSV")
    refuse(`has the units of ${tool}: leave out --load-unit`);
  if (table.count === table.unmeasured.size)
    refuse(
      tool === "iostat"
        ? "has only iostat's first report, which is the mean since boot. Give iostat an interval and a count of at least 2"
        : "has no whole report",
    );
  const devices = chooseDevices(table, device, tool !== "CSV");
  const flaw = devices.map((name) => table.flaws.get(name)).find(Boolean);
  if (flaw !== undefined) refuse(flaw);
  const series = seriesOf(table, { devices, tool, intervalMs });
  const peak = peakOf(series);
  const unitless = devices.find((name) => table.unitless.has(name));
  if (unitless !== undefined && peak < BLOCK_SIZE)
    refuse(
      `has no unit for ${unitless}, and ${peak} bytes a second are under one block. ${ASK_UNIT}`,
    );
  if (peak === 0) refuse(`shows no writes on ${devices.join(" and ")}`);
  if (!series.bytesPerSecond.every(Number.isSafeInteger))
    refuse("has a rate that no disk reaches, as after a counter's overflow: remove that report");
  const leftOutPeak = Math.round(table.leftOutOf(devices));
  if (leftOutPeak > peak)
    table.cautions.add(
      `has its highest rate, ${describeBytes(leftOutPeak)}/s, in a first report, which is left out as the mean since boot. If iostat ran with -y, record again without it.`,
    );
  const volumes = device === undefined ? assumedVolumesOf(table) : [];
  const notes = [
    leftOutPeak > 0 ? `${tool} without its first report` : tool,
    ...(volumes.length > 0 ? [`taken to include ${listOf(volumes)}`] : []),
  ];
  const source = escapeControls(`${devices.join(" + ")} in ${file} (${notes.join("; ")})`);
  return {
    recording: {
      ...series,
      source,
      ranges: RANGES,
      ...(unitless !== undefined && { unitless: escapeControls(unitless) }),
      ...(leftOutPeak > peak && { leftOutPeak }),
    },
    cautions: [...table.cautions].map((caution) => escapeControls(`${file} ${caution}`)),
  };
}

function listOf(volumes: readonly string[]): string {
  return volumes.length > VOLUMES_LISTED_MAX ? `${volumes.length} volumes` : volumes.join(", ");
}

/** Returns the tool that wrote the text. */
async function fill(table: Table, chunks: AsyncIterable<string>, stated: Stated): Promise<Tool> {
  let reader: Reader | undefined;
  let opening = "";
  let rest = "";
  let line = 0;
  const take = (isLast: boolean): Reader => {
    opening ||= rest;
    reader ??= readerOf(rest, table, stated);
    const pieces = reader instanceof IostatJsonReader ? rest.split("}") : linesOf(rest);
    rest = isLast ? "" : (pieces.pop() ?? "");
    if (rest.length > LINE_MAX) table.refuse(`has a line of over ${LINE_MAX / MIB} MiB`);
    for (const piece of pieces) {
      line += 1;
      reader.read(piece.includes("\u001b") ? stripVTControlCharacters(piece) : piece, line);
    }
    return reader;
  };
  for await (const chunk of chunks) {
    rest += chunk;
    if (rest.length >= OPENING) take(false);
  }
  const { tool } = take(true);
  if (table.devices.length === 0) table.refuse(opening.trim() === "" ? "is empty" : UNREAD);
  return tool;
}

/** A carriage return at the end waits for the line feed that may follow it. */
function linesOf(text: string): string[] {
  return text.split(text.includes("\r") ? /\r*\n|\r(?!$)/ : "\n");
}

function readerOf(opening: string, table: Table, stated: Stated): Reader {
  if (opening.includes("\0"))
    table.refuse(
      "is not text. Convert it with sar -d -p -f <file>, or relog <file> -f csv. A gzipped file must be named .gz, and UTF-16 needs a byte order mark",
    );
  if (/"(?:sysstat|disk_device)"/.test(opening)) return new IostatJsonReader(table);
  if (PERFMON_HEAD.test(opening)) return new PerfmonReader(table);
  const plain = isSysstat(opening) ? null : plainReaderOf(linesOf(opening), table, stated);
  return plain ?? new SysstatReader(table);
}
