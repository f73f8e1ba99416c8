/** Reads the CSV or TSV of Windows' Performance Monitor, `typeperf`, `relog` and `esxtop -b`. */
import { cellsOf } from "../../../../../harness/support/input/csv.ts";
import { isStamp } from "./stamps.ts";
import { decimalOf, type Reader, type Refuse, type Table } from "./table.ts";

/** A head has counters such as `\\HOST\PhysicalDisk(0 C:)\Disk Write Bytes/sec`. */
export const PERFMON_HEAD: RegExp = /\(PDH-[CT]SV|[,;\t]\s*"?\s*\\\\[^\\\n]+\\[^\\\n]+\\/i;
const DISK_COUNTER = /^(?:\\\\([^\\]+))?\\([^\\(]*(?:dis[kqc]|datentr)[^\\(]*)\((.+)\)\\([^\\]+)$/i;
/** In English, German, French and Spanish. A letter of a Windows code page may arrive damaged. */
const WRITES =
  /^(?:disk write bytes\/sec|bytes geschrieben\/s|.{1,2}critures disque, octets\/s|bytes de escritura en disco\/s)\.?$/i;
const ESXTOP_WRITES = /^mbytes written\/sec$/i;

interface Column {
  readonly column: number;
  readonly unitBytes: number;
}

interface Layout {
  readonly separator: string;
  readonly width: number;
  readonly stampColumn: number;
  readonly devices: ReadonlyMap<string, Column>;
}

export class PerfmonReader implements Reader {
  readonly tool = "perfmon";
  readonly #table: Table;
  #layout: Layout | null = null;

  constructor(table: Table) {
    this.#table = table;
  }

  read(text: string, line: number): void {
    if (text.includes("\\") && PERFMON_HEAD.test(text))
      this.#layout = layoutOf(text, this.#table.refuse);
    else if (this.#layout !== null) this.#readRow(text, line, this.#layout);
  }

  #readRow(text: string, line: number, { separator, width, stampColumn, devices }: Layout): void {
    const table = this.#table;
    const cells = cellsOf(text, separator);
    const stamp = cells[stampColumn] ?? "";
    // A row of totals, or a message of typeperf.
    if (!/^\d/.test(stamp) && !isStamp(stamp)) return;
    table.begin({ isMeasured: true });
    table.stamps.add(stamp);
    const isCut =
      text.startsWith('"') &&
      text.lastIndexOf(`${separator}"`) === text.lastIndexOf('"') - 1 &&
      !text.endsWith('"');
    if (isCut || cells.slice(width).some(Boolean)) {
      table.markDamaged(line, text);
      return;
    }
    for (const [device, { column, unitBytes }] of devices) {
      const cell = cells[column] ?? "";
      const bytes = decimalOf(cell);
      // A counter without a value is blank, or -1.
      if (Number.isNaN(bytes) && !/^(?:-1(?:\.0+)?)?$/.test(cell))
        table.refuse(
          `has ${JSON.stringify(cell.slice(0, 40))} in line ${line}: write a number without separators of thousands`,
        );
      table.add(device, bytes * unitBytes);
    }
  }
}

function layoutOf(head: string, refuse: Refuse): Layout {
  const separator = /([,;\t|]) *"? *\\/.exec(head)?.[1] ?? ",";
  const cells = cellsOf(head, separator);
  const devices = new Map<string, Column>();
  const hosts = new Set<string>();
  for (const [column, cell] of cells.entries()) {
    const [, host = "", object = "", instance = "", counter = ""] =
      DISK_COUNTER.exec(cell.replace(/\s+/g, " ")) ?? [];
    const isEsxtop = ESXTOP_WRITES.test(counter);
    if (!isEsxtop && !WRITES.test(counter)) continue;
    hosts.add(host);
    // Physical and logical disks each have a `_Total`.
    if (!devices.has(instance) || /phys|sico/i.test(object))
      devices.set(instance, { column, unitBytes: isEsxtop ? 1_024 ** 2 : 1 });
  }
  if (devices.size === 0)
    refuse(
      "has no counter \\PhysicalDisk(*)\\Disk Write Bytes/sec. Record it. If a column has that counter in another language, in bytes a second, give it the English name",
    );
  if (hosts.size > 1) refuse(`has the disks of ${[...hosts].join(" and ")}: keep one machine`);
  const named = cells.findIndex((cell) => /PDH-/i.test(cell));
  return { separator, width: cells.length, stampColumn: Math.max(0, named), devices };
}
