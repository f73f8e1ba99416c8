/**
 * Tells the user that a native guest has exited or does not start. The run would otherwise wait in
 * silence for its deadline.
 */
import type { RunEvent } from "../../../harness/record/types.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { escapeControls } from "../../../harness/support/input/escape.ts";

const POLL_MS = 250;

/** Reports each distinct failure once. Returns a function that stops the watch. */
export function watchGuestFailures(
  rig: Pick<Rig, "events">,
  onProgress: (line: string, isLongWait: boolean) => void,
): () => void {
  const reported = new Set<string>();
  let looked = 0;
  const timer = setInterval(() => {
    const fresh = rig.events().slice(looked);
    looked += fresh.length;
    for (const line of fresh.filter(isGuestFailure).map(describe)) {
      if (!reported.has(line)) onProgress(escapeControls(line), true);
      reported.add(line);
    }
  }, POLL_MS).unref();
  return () => clearInterval(timer);
}

/** The guest's last failure, unless it has served since. */
export function lastingGuestFailure(events: readonly RunEvent[]): string | null {
  const last = events.findLast(
    (event) => isGuestFailure(event) || (event.what === "vm" && event.state === "announced"),
  );
  return last !== undefined && isGuestFailure(last) ? describe(last) : null;
}

function isGuestFailure({ what }: RunEvent): boolean {
  return what === "guest-exited" || what === "guest-not-started";
}

function describe({ source, why }: RunEvent): string {
  return `on ${source}, ${String(why)}`;
}
