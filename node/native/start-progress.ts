/**
 * Tells a guest that starts slowly from one that will never serve. Progress is something that this
 * boot has not done before: using another MiB of its disk, or printing a new kind of line. A guest
 * that only idles, polls or repeats an error soon runs out of both.
 */

const MIB = 1_024 * 1_024;
/** Bounds the memory, and the wait for a guest that prints random words. */
const LINE_KINDS_MAX = 5_000;
/** Words with a digit are times, counters and ids. */
const VARYING_WORD = /\d/;

export class StartProgress {
  /** Grows with every step of progress. */
  steps = 0;
  readonly #used = { read: new Set<number>(), write: new Set<number>() };
  readonly #lineKinds = new Set<string>();

  get writtenMiB(): number {
    return this.#used.write.size;
  }

  usedDisk(access: "read" | "write", offset: number, length: number): void {
    for (let index = Math.floor(offset / MIB); index * MIB < offset + length; index += 1)
      this.#add(this.#used[access], index);
  }

  printed(line: string): void {
    const words = line.split(/\s+/).filter((word) => !VARYING_WORD.test(word));
    if (this.#lineKinds.size < LINE_KINDS_MAX) this.#add(this.#lineKinds, words.join(" "));
  }

  #add<Item>(seen: Set<Item>, item: Item): void {
    if (!seen.has(item)) this.steps += 1;
    seen.add(item);
  }
}
