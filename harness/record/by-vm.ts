/** Splits a record by VM, so that each checker sees a run with a single VM. */
import type { HistoryLine, RunEvent } from "./types.ts";

/** The name of the VM at this zero-based position. */
export const vmName = (index: number): string => `vm${index + 1}`;

/** An event that names no VM, such as a fault or a process exit, concerns them all. */
export function concerns(event: RunEvent, vm: string): boolean {
  return (event["vm"] ?? vm) === vm;
}

/** Removes the operations of other VMs. Unmatched lines stay, so that checkers reject them. */
export function historyOfVm(lines: readonly HistoryLine[], vm: string): readonly HistoryLine[] {
  const others = new Set<number>();
  return lines.filter((line) => {
    if (line.type === "invoke" && (line.vm ?? vm) !== vm) others.add(line.op);
    return !("op" in line && others.has(line.op));
  });
}

/** The VMs that a history names, in order. Empty if the run had only one. */
export function vmsIn(lines: readonly HistoryLine[]): readonly string[] {
  const vms = new Set<string>();
  for (const line of lines) if (line.type === "invoke" && line.vm !== undefined) vms.add(line.vm);
  return [...vms].sort((left, right) => left.localeCompare(right, "en", { numeric: true }));
}

/** Follows a growing event log and returns one VM's part. Each event is examined once. */
export function followVm(all: () => readonly RunEvent[], vm: string): () => readonly RunEvent[] {
  const own: RunEvent[] = [];
  let seen = 0;
  return () => {
    const events = all();
    for (; seen < events.length; seen += 1) {
      const event = events[seen];
      if (event !== undefined && concerns(event, vm)) own.push(event);
    }
    return own;
  };
}
