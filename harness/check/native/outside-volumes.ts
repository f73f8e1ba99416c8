/**
 * Finds a member of a compose guest that commits its writes to its container's own files. The pair
 * mirrors those too, so no failover shows that a new container would start without them.
 */
import { eventsNamed } from "../../record/events.ts";
import type { RunEvent } from "../../record/types.ts";
import { escapeControls } from "../../support/input/escape.ts";
import type { AcknowledgedWrite } from "../durability/read-back.ts";
import { blocksDuring } from "./unflushed.ts";

/**
 * A log reaches the mirror only now and then, and a store during every write. Only the last boot
 * counts, since a recovery may have given the blocks of an earlier one to other files.
 */
export function describeFlushesOutsideVolumes(
  events: readonly RunEvent[],
  writes: readonly AcknowledgedWrite[],
): readonly string[] {
  const layers = eventsNamed(events, "guest-volume").filter(({ file }) => file !== undefined);
  if (layers.length === 0) return [];
  const bootAt = eventsNamed(events, "guest-mounted").at(-1)?.at ?? 0;
  const latest = writes.filter(({ operation }) => operation.invokedAt > bootAt);
  const observed = blocksDuring(events, latest);
  return layers.flatMap(({ name, file, blocks }) => {
    const own = new Set(blocks);
    const isFlushed = (written: readonly number[]): boolean => written.some((it) => own.has(it));
    if (observed.length === 0 || !observed.every(isFlushed)) return [];
    return escapeControls(
      `During the writes, ${name} flushed ${file}, which is outside every volume. A failover keeps that file, but docker compose down or a new image deletes it. Mount a volume at its folder.`,
    );
  });
}
