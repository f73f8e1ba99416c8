/**
 * A key-value store that keeps nothing in memory. It stands in for a native program in the
 * simulator: every command reads its block from the volume, and every change is flushed before its
 * reply. A key's hash selects one sector, which a power failure cannot tear.
 */
import { crc32 } from "node:zlib";
import type { NbdDevice } from "../../../../node/block/nbd-server.ts";
import { BLOCK_SIZE, SECTOR_SIZE } from "../../../../node/core/units.ts";

/** Room for about 15,000 short values, and few enough blocks that each is rewritten often. */
export const STORE_BLOCKS = 256;
const SECTORS = (STORE_BLOCKS * BLOCK_SIZE) / SECTOR_SIZE;

const OK = "+OK\r\n";
const NIL = "$-1\r\n";

type Respond = (reply: string) => void;

export class UncachedStore {
  readonly #device: NbdDevice;
  /** For each busy sector, the commands that wait for it. No command sees an unflushed change. */
  readonly #locks = new Map<number, (() => void)[]>();

  constructor(device: NbdDevice) {
    this.#device = device;
  }

  /** Takes the commands of the dialect `uncached`, and replies in the Redis protocol. */
  execute(words: readonly string[], respond: Respond): void {
    const [, key = ""] = words;
    const sector = crc32(key) % SECTORS;
    const start = (): void =>
      this.#onSector(sector * SECTOR_SIZE, words, (reply) => {
        const next = this.#locks.get(sector)?.shift();
        if (next === undefined) this.#locks.delete(sector);
        respond(reply);
        next?.();
      });
    if (this.#locks.get(sector)?.push(start) !== undefined) return;
    this.#locks.set(sector, []);
    start();
  }

  #onSector(offset: number, words: readonly string[], respond: Respond): void {
    this.#device.read(offset, SECTOR_SIZE, (stored) => {
      const before = Buffer.from(stored).toString("latin1").split("\0", 1).join("");
      const entries = new URLSearchParams(before);
      const reply = apply(words, entries);
      const after = entries.toString();
      if (after === before) return respond(reply);
      if (after.length > SECTOR_SIZE) return respond("-ERR the key's sector is full\r\n");
      const sector = Buffer.alloc(SECTOR_SIZE);
      sector.write(after, "latin1");
      return this.#device.write(offset, sector, () => this.#device.flush(() => respond(reply)));
    });
  }
}

function apply(words: readonly string[], entries: URLSearchParams): string {
  const [command, key = "", value = "", condition, expected = null] = words;
  const current = entries.get(key);
  switch (command ?? "") {
    case "PING":
      return OK;
    case "GET":
      return current === null ? NIL : `$${current.length}\r\n${current}\r\n`;
    case "SET":
      if (condition !== undefined && current !== expected) return NIL;
      entries.set(key, value);
      return OK;
    default:
      return "-ERR unknown command\r\n";
  }
}
