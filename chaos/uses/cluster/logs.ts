/** Writes and rotates the logs of a cluster from `faultline up`, which may run for weeks. */

import { appendFileSync, copyFileSync, readdirSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { eventsAfter } from "../../../harness/record/event-fold.ts";
import { encodeEvent } from "../../../harness/record/json.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import type { RunEvent } from "../../../harness/record/types.ts";
import type { Rig } from "../../../harness/rig/rig.ts";

const LOG_BYTES_MAX = 1_024 * 1_024;
const WRITE_EVERY_MS = 100;
const ROTATE_EVERY_MS = 1_000;
const COMPACT_EVERY_MS = 2_000;
const RECENT_EVENTS = 1_000;
const LOG_NAME = /\.(log|stderr|ndjson)$/;

/**
 * Writes the cluster's events to the run folder, compacts those in memory and rotates the logs,
 * until the returned function is called. A full disk must not stop the cluster, so the events in
 * memory wait until there is space again.
 */
export function keepLogs(rig: Pick<Rig, "events" | "compactEvents">, runDir: string): () => void {
  const path = join(runDir, RUN_FILES.events);
  let lastWritten: RunEvent | undefined;
  let keptCount = 0;
  const write = (): void => {
    const fresh = eventsAfter(rig.events(), lastWritten);
    if (fresh.length === 0) return;
    if (append(path, fresh)) lastWritten = fresh.at(-1);
  };
  const compact = (): void => {
    // New events stay for a round, however many they are, so that the status reads each of them.
    const added = rig.events().length - keptCount;
    if (added > 0) rig.compactEvents?.(RECENT_EVENTS + added);
    keptCount = rig.events().length;
  };
  const timers = [
    setInterval(write, WRITE_EVERY_MS).unref(),
    setInterval(compact, COMPACT_EVERY_MS).unref(),
    setInterval(rotateLogs, ROTATE_EVERY_MS, runDir).unref(),
  ];
  return () => {
    for (const timer of timers) clearInterval(timer);
    write();
  };
}

/**
 * Moves the text of each large log to `<name>.1`. The file itself stays, because its process
 * keeps appending to it.
 */
export function rotateLogs(runDir: string): void {
  attempt(() => {
    for (const name of readdirSync(runDir).filter((file) => LOG_NAME.test(file))) {
      const path = join(runDir, name);
      if (statSync(path).size <= LOG_BYTES_MAX) continue;
      attempt(() => copyFileSync(path, `${path}.1`));
      truncateSync(path);
    }
  });
}

/** Appends all of the events or none. A rotation empties the file, which then begins again. */
function append(path: string, events: readonly RunEvent[]): boolean {
  let size = 0;
  const isDone = attempt(() => {
    size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
    const firstIndex = size === 0 ? 0 : 1;
    const lines = events.map((event, index) => encodeEvent(event, firstIndex + index));
    appendFileSync(path, `${lines.join("\n")}\n`);
  });
  if (!isDone) attempt(() => truncateSync(path, size));
  return isDone;
}

function attempt(act: () => void): boolean {
  try {
    act();
    return true;
  } catch {
    // The disk is full, or the user has removed the folder.
    return false;
  }
}
