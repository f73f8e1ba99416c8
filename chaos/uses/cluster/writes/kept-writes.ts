/**
 * The application's recent writes, for the next read-back. An open write is one that may have
 * arrived, but got no acknowledgement. Both kinds have a limit, which bounds memory and reads.
 */
import type { Write } from "../../../../harness/workload/requests/sending/write.ts";

/** At one write a second, this is far more than Linux keeps unsynced. */
export const KEPT_MAX = 1_000;

export class KeptWrites {
  /** Older acknowledged writes exist, which are no longer read. */
  hasForgotten = false;
  /** Oldest first. */
  #writes: Write[] = [];

  get all(): readonly Write[] {
    return this.#writes;
  }

  get acknowledged(): readonly Write[] {
    return this.#writes.filter(({ isOpen }) => isOpen !== true);
  }

  /** Of too many open writes, those at the start and the end of an outage stay. */
  add(writes: readonly Write[]): void {
    this.#writes = [...this.#writes, ...writes].sort((left, right) => left.id - right.id);
    const open = this.#writes.filter(({ isOpen }) => isOpen === true);
    if (open.length > KEPT_MAX) this.remove(open.slice(KEPT_MAX / 2, -KEPT_MAX / 2));
  }

  remove(writes: readonly Write[]): void {
    const removed = new Set(writes);
    this.#writes = this.#writes.filter((write) => !removed.has(write));
  }

  /** Keeps the writes since the last `count` acknowledged ones. Returns how many it forgets. */
  keepLast(count: number): number {
    const { acknowledged } = this;
    const oldest = acknowledged.at(-count);
    if (oldest === undefined || acknowledged.length === count) return 0;
    this.hasForgotten = true;
    this.#writes = this.#writes.filter(({ id }) => id >= oldest.id);
    return acknowledged.length - count;
  }
}
