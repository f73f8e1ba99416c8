/**
 * The habits of the guest `erratic`, during one boot. It reads all its data at a start, as a
 * database's recovery does, and may then fail. Beside its store it fills and erases blocks.
 */
import type { NbdDevice } from "../../../../node/block/nbd-server.ts";
import { BLOCK_SIZE, type Lba } from "../../../../node/core/units.ts";
import type { Draws } from "../../../bed/sim/draws.ts";
import { STORE_BLOCKS } from "./uncached-store.ts";
import type { ProgramWatch } from "./watched-device.ts";

const SCRATCH_BLOCKS = 96;
const USED_BYTES = (STORE_BLOCKS + SCRATCH_BLOCKS) * BLOCK_SIZE;
const READ_BYTES = 32 * BLOCK_SIZE;
/** Per mille: of starts on a used volume, of commands, and of scratch writes. */
const CHANCES = { failure: 80, scratch: 60, erase: 500 } as const;

export class ErraticHabits {
  readonly #device: NbdDevice;
  readonly #draws: Draws;
  readonly #watch: ProgramWatch;
  readonly #filled: Lba[] = [];
  #isScratching = false;

  constructor(device: NbdDevice, draws: Draws, watch: ProgramWatch) {
    this.#device = device;
    this.#draws = draws;
    this.#watch = watch;
  }

  /** @param done gets the reason why the program does not start, or null */
  recover(done: (failure: string | null) => void): void {
    const image = Buffer.alloc(USED_BYTES);
    const readFrom = (offset: number): void =>
      this.#device.read(offset, READ_BYTES, (bytes) => {
        image.set(bytes, offset);
        if (offset + READ_BYTES < USED_BYTES) readFrom(offset + READ_BYTES);
        else done(this.#inspect(image));
      });
    readFrom(0);
  }

  /** Call it for each command. The watched device checks what is read back. */
  scratchSometimes(): void {
    const draws = this.#draws;
    const device = this.#device;
    if (this.#isScratching || !draws.chance(CHANCES.scratch)) return;
    const erased = draws.chance(CHANCES.erase) ? this.#filled.pop() : undefined;
    const lba = erased ?? STORE_BLOCKS + draws.below(SCRATCH_BLOCKS);
    if (erased === undefined) this.#filled.push(lba);
    const data = Buffer.alloc(BLOCK_SIZE, erased === undefined ? draws.id() : 0);
    const readBack = (): void =>
      device.read(lba * BLOCK_SIZE, BLOCK_SIZE, () => {
        this.#isScratching = false;
      });
    this.#isScratching = true;
    device.write(lba * BLOCK_SIZE, data, () => device.flush(readBack));
  }

  #inspect(image: Buffer): string | null {
    if (this.#watch.isDataRefused?.() === true) return "the program refuses its data";
    const isUsed = image.some((byte) => byte !== 0);
    if (isUsed && this.#draws.chance(CHANCES.failure)) return "the program failed to start";
    for (let lba = STORE_BLOCKS; lba < STORE_BLOCKS + SCRATCH_BLOCKS; lba += 1)
      if (image[lba * BLOCK_SIZE] !== 0) this.#filled.push(lba);
    this.#watch.recovered?.(image);
    return null;
  }
}
