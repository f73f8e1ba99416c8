/**
 * Reads `iostat -o JSON`, split at each closing brace. A week of it is too large to parse at once,
 * and an iostat that was killed leaves its brackets open.
 */
import { WRITE_COLUMNS } from "./sysstat.ts";
import { decimalOf, type Reader, type Table } from "./table.ts";

const STAMP = /"timestamp"\s*:\s*"?([^",\n]*)/;
const DISKS = /"disk"\s*:/;
const DEVICE = /"disk_device"\s*:\s*"([^"]*)"/;
/** Some releases write the locale's decimal comma. */
const WRITES =
  /"(w[kM]B|wsec|(?:[kM]B|Blk)_wrtn)\\?\/s"\s*:\s*"?(\d+(?:[.,]\d+)?(?:[eE][+-]?\d+)?)/;

export class IostatJsonReader implements Reader {
  readonly tool = "iostat";
  readonly #table: Table;
  #isSinceBoot = true;

  constructor(table: Table) {
    this.#table = table;
  }

  read(piece: string): void {
    const table = this.#table;
    if (piece.includes('"statistics"')) this.#isSinceBoot = true;
    const stamp = STAMP.exec(piece)?.[1];
    if (stamp !== undefined) table.stamps.add(stamp.replaceAll("\\/", "/"));
    if (DISKS.test(piece)) {
      table.begin({ isMeasured: !this.#isSinceBoot });
      this.#isSinceBoot = false;
    }
    const device = DEVICE.exec(piece)?.[1];
    if (device === undefined || table.count === 0) return;
    const [, column = "", amount = ""] = WRITES.exec(piece) ?? [];
    table.add(
      device,
      decimalOf(amount) * (WRITE_COLUMNS.get(`${column.toLowerCase()}/s`) ?? Number.NaN),
    );
  }
}
