/**
 * Saves the guest's volume to a file (rule DR7). The blocks come from the machine, as the guest
 * would read them, because this host's own disk may be failed, blank or behind.
 */
import type { Lba } from "../units.ts";
import { type Block, RANGE_BLOCKS } from "./contract/messages.ts";
import type { SitePort } from "./port.ts";

/** 1 MiB is in memory at a time. */
const PART_BLOCKS = 256;

/** Nothing may write to the volume meanwhile. `error` is null once the file is durable. */
export function saveVolume(
  port: SitePort,
  name: string,
  done: (error: string | null) => void,
): void {
  let isFirst = true;

  function append(blocks: readonly Block[], next: () => void): void {
    const part = { name, blocks, isFirst, isLast: false };
    isFirst = false;
    port.save(part, (error) => (error === null ? next() : done(error)));
  }

  /** Saves the listed blocks, and then all that were written from address `first` on. */
  function saveRest(listed: Lba[], first: Lba): void {
    if (listed.length > 0) {
      port.request({ kind: "read", lbas: listed.splice(0, PART_BLOCKS) }, ({ blocks = [] }) =>
        append(blocks, () => saveRest(listed, first)),
      );
    } else if (first < port.guestBlocks) {
      port.request({ kind: "sums", first, count: RANGE_BLOCKS }, ({ sums = [] }) => {
        const written = sums.map(([lba]) => lba);
        saveRest(written, first + RANGE_BLOCKS);
      });
    } else port.save({ name, blocks: [], isFirst, isLast: true }, done);
  }

  saveRest([], 0);
}
