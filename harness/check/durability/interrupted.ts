/** Lists, for each fault, the writes that it interrupted and what became of them. */
import type { Micros, RunEvent } from "../../record/types.ts";
import { sentAtOf } from "../clients/held-slots.ts";
import type { Fate } from "../requests/comparison.ts";
import { type FaultInstant, faultsOf } from "../shared/events.ts";
import type { Operation } from "../shared/operations.ts";
import { type TracedWrite, tableOf } from "../writes/writes.ts";
import { keyWritesOf } from "./key-writes.ts";

export interface InterruptedWrite {
  readonly id: string;
  /** The attempt that was interrupted. */
  readonly op: number;
  readonly fate: Fate;
}

export interface Interruption {
  readonly fault: FaultInstant;
  readonly writes: readonly InterruptedWrite[];
}

/** A fault took effect at some time between the injecting call and its confirmation. */
export interface FaultSpan {
  readonly fault: FaultInstant;
  readonly from: Micros;
  readonly to: Micros;
}

/** In the order of `faultsOf`. */
export function faultSpansOf(events: readonly RunEvent[]): readonly FaultSpan[] {
  const confirmed = new Map<unknown, Micros>();
  for (const event of events)
    if (event.what === "fault" && event.state === "injected")
      confirmed.set(event.atInjectUs, event.at);
  return faultsOf(events).map((fault) => {
    const to = Math.max(fault.at, confirmed.get(fault.at) ?? 0);
    return { fault, from: fault.at, to };
  });
}

/**
 * One entry for each fault. A fault interrupts the writes that were open when it took effect. A
 * half-done or doubled write without an answer to an attempt is also listed at the fault before it.
 */
export function interruptedWrites(
  operations: readonly Operation[],
  events: readonly RunEvent[],
): readonly Interruption[] {
  const spans = faultSpansOf(events);
  const interruptions = spans.map(({ fault }) => ({ fault, writes: [] as InterruptedWrite[] }));
  for (const write of tableOf(operations)?.writes ?? keyWritesOf(operations)) {
    const { id, fate } = write;
    for (const [index, op] of interruptionsOf(write, spans))
      interruptions[index]?.writes.push({ op, id, fate });
  }
  return interruptions;
}

/** `interrupted by fault 3`, or when else in the run the write was sent. */
export function describeFaultOf(write: TracedWrite, spans: readonly FaultSpan[]): string {
  const [interrupting] = interruptionsOf(write, spans).keys();
  const index = interrupting ?? lastBefore(spans, write.attempts[0]?.invokedAt ?? 0);
  if (index < 0) return "sent before any fault";
  return `${interrupting === undefined ? "sent after" : "interrupted by"} fault ${index + 1}`;
}

/** The operation that each fault interrupted, by the fault's index. */
function interruptionsOf(
  { attempts, fate }: Pick<TracedWrite, "attempts" | "fate">,
  spans: readonly FaultSpan[],
): ReadonlyMap<number, number> {
  const found = new Map<number, number>();
  for (const attempt of attempts) {
    const { op, end, abandonedAt = Number.POSITIVE_INFINITY } = attempt;
    const endedAt = end.kind === "info" ? abandonedAt : end.at;
    for (let index = lastBefore(spans, endedAt); index >= 0; index -= 1) {
      const to = spans[index]?.to ?? 0;
      if (to < sentAtOf(attempt)) break;
      // An acknowledgement during the injecting call may have come before the fault.
      if ((end.kind === "info" || endedAt > to) && !found.has(index)) found.set(index, op);
    }
  }
  const open = attempts.find(({ end }) => end.kind === "info");
  if (found.size > 0 || open === undefined || !["half-done", "doubled"].includes(fate))
    return found;
  const index = lastBefore(spans, open.invokedAt);
  return index < 0 ? found : found.set(index, open.op);
}

/** The index of the last fault that began by then, or -1. */
function lastBefore(spans: readonly FaultSpan[], at: Micros): number {
  let low = 0;
  let high = spans.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((spans[middle]?.from ?? 0) <= at) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
