/**
 * The virtual disk of a WebAssembly guest. Reads come from an in-memory cache that is part of the
 * VM's state. Writes go to the cache, and the host collects them with `take`. Disk completions are
 * therefore never guest input, and a guest can use blocking reads, also in the simulator.
 */
import { sumOfBlock } from "../core/block-sum.ts";
import type { GuestWrite } from "../core/machine/entry.ts";
import type { BlockAddress, BlockCache } from "./block-cache.ts";
import type { Chain } from "./chain.ts";

export type BlockDevice = Readonly<ReturnType<typeof createBlockDevice>>;

/** Both count since the boot. */
export interface BlockRegisters {
  readonly written: number;
  readonly flushes: number;
}

export function createBlockDevice(cache: BlockCache, registers: BlockRegisters) {
  let writes: GuestWrite[] = [];
  let { written: taken, flushes } = registers;

  const readable: Omit<BlockCache, "write"> = cache;
  return {
    cache: readable,
    /** @throws GuestFault when there is no such block */
    write(at: BlockAddress, source: Uint8Array, cause: number): void {
      cache.write(at, source);
      const data = source.slice();
      const number = taken + writes.length + 1;
      writes.push({ number, epoch: flushes + 1, cause, ...at, data, sum: sumOfBlock(data) });
    },
    flush(): void {
      flushes += 1;
    },
    /** Flushes since the boot. */
    flushes: (): number => flushes,
    /** Writes since the last call of `take`, in order. */
    pending: (): number => writes.length,
    take(): readonly GuestWrite[] {
      const given = writes;
      taken += given.length;
      writes = [];
      return given;
    },
    /** Rolls back the writes and flushes of an input that trapped, before the host gets them. */
    rewind(to: { readonly pending: number; readonly flushes: number }): void {
      writes.length = to.pending;
      flushes = to.flushes;
    },
    registers: (): BlockRegisters => ({ written: taken + writes.length, flushes }),
    /** Adds the flush count, and the writes after the first `pending`, to the running checksum. */
    sumUp(pending: number, into: Chain): void {
      into.add(flushes);
      for (const { number, volume, lba, sum } of writes.slice(pending)) {
        into.add(number);
        into.add(volume);
        into.add(lba);
        into.add(sum);
      }
    },
    /** Feeds the device's whole state to `update`, in a deterministic order. */
    digest(update: (part: Uint8Array | string) => void): void {
      update(JSON.stringify({ written: taken + writes.length, flushes }));
      for (const { volume: id, lba, data } of cache.blocks()) {
        update(JSON.stringify({ id, lba }));
        update(data);
      }
    },
  };
}
