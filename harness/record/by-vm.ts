/** Splits a run's history and events by VM, so that each checker sees a run with a single VM. */
import type { HistoryLine, RunEvent } from "./types.ts";

/** The name of the VM at this zero-based position. */
export const vmName = (index: number): string => `vm${index + 1}`;

/** An event that names no VM, such as a fault or a process exit, concerns them all. */
export function concerns(event: RunEvent, vm: string): boolean {
  return (event.vm ?? vm) === vm;
}

/** Removes the operations of other VMs. Unmatched lines stay, so that checkers reject them. */
export function* linesOfVm(lines: Iterable<HistoryLine>, vm: string): Generator<HistoryLine> {
  const others = new Set<number>();
  for (const line of lines) {
    if (line.type === "invoke" && (line.vm ?? vm) !== vm) others.add(line.op);
    else if (!("op" in line && others.delete(line.op))) yield line;
  }
}

/** Follows a growing event log and returns one VM's part. Each event is examined once. */
export function followVm(all: () => readonly RunEvent[], vm: string): () => readonly RunEvent[] {
  let own: RunEvent[] = [];
  let last: RunEvent | undefined;
  let seen = 0;
  return () => {
    const events = all();
    // A live cluster has compacted its log.
    if (seen > 0 && events[seen - 1] !== last) {
      own = [];
      seen = 0;
    }
    last = events.at(-1);
    for (; seen < events.length; seen += 1) {
      const event = events[seen];
      if (event !== undefined && concerns(event, vm)) own.push(event);
    }
    return own;
  };
}
