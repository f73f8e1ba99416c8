/**
 * The invariants on a VM's input log, the numbered entries that each host's instance of the VM (its
 * machine) executes: log-order, time, input-kept and closed-log. rule-watch.ts calls them in the
 * simulator. Each returns a description of the violation, or null.
 */
import type { RandomId } from "../../../../node/core/identity.ts";
import type { Entry, Position, SessionId } from "../../../../node/core/machine/entry.ts";
import { type Finding, type HostView, type PairView, successorOf } from "./view.ts";

/** The range of client bytes that log entry `entry` carried. */
interface AcceptedInput {
  readonly from: Position;
  readonly end: Position;
  readonly entry: number;
}

interface HostLog {
  boot: RandomId;
  /** The last entry executed, or null. */
  last: Pick<Entry, "i" | "t"> | null;
  readonly input: Map<SessionId, AcceptedInput[]>;
}

export class LogWatch {
  readonly #logs = new Map<string, HostLog>();

  /** The host has a new machine, whose log may be numbered differently. */
  forget(name: string): void {
    this.#logs.delete(name);
  }

  /** A machine executes its log in order, and guest time never goes back. */
  execute(
    name: string,
    boot: RandomId,
    entries: readonly Entry[],
  ): { readonly order: Finding; readonly time: Finding } {
    let log = this.#logs.get(name);
    if (log?.boot !== boot) {
      log = { boot, last: null, input: new Map() };
      this.#logs.set(name, log);
    }
    let order: Finding = null;
    let time: Finding = null;
    for (const entry of entries) {
      const { last } = log;
      if (last !== null && entry.i !== last.i + 1)
        order ??= `${name} executes entry ${entry.i} after ${last.i}`;
      if (last !== null && entry.t < last.t)
        time ??= `${name}: entry ${entry.i} is at ${entry.t}, after ${last.t} us`;
      log.last = entry;
      note(log, entry);
    }
    return { order, time };
  }

  /**
   * input-kept: the switch, which forwards clients to the active host, buffers their bytes until
   * that host acknowledges them. It may drop them only if every host that can take over from memory
   * has them.
   */
  free(
    view: PairView,
    active: HostView,
    { session, position }: { readonly session: SessionId; readonly position: Position },
  ): Finding {
    const { name } = active;
    const cause = this.#logs
      .get(name)
      ?.input.get(session)
      ?.find(({ from, end }) => from < position && end >= position);
    for (const { input } of this.#logs.values()) {
      const known = input.get(session) ?? [];
      // Keep the last one, to recognize new bytes.
      while (known.length > 1 && (known[0]?.end ?? position) <= position) known.shift();
    }
    const standby = cause === undefined ? null : successorOf(view, active);
    if (cause === undefined || standby === null || standby.last >= cause.entry) return null;
    return `${name} acknowledges session ${session} up to position ${position} (entry ${cause.entry}); its standby has ${standby.last} entries`;
  }
}

/** Counts only new bytes: the switch resends unacknowledged ones, and the machine trims them. */
function note({ input }: HostLog, entry: Entry): void {
  const take = (session: SessionId, from: Position, end: Position): void => {
    const known = input.get(session) ?? [];
    const top = known.at(-1)?.end ?? 0;
    if (end <= top || from > top) return;
    known.push({ from: top, end, entry: entry.i });
    input.set(session, known);
  };
  if (entry.kind === "input") {
    for (const { session, position, bytes } of entry.segments)
      take(session, position, position + bytes.length);
  } else if (entry.kind === "session" && entry.what === "open") take(entry.session, 0, 1);
}

/**
 * closed-log: a standby that has asked to take over acknowledges no more entries. Otherwise the
 * active host would release their output (LS15 in docs/internals/protocol/lockstep.md).
 */
export function closedLog({ name, peek }: HostView): Finding {
  if (peek?.isClaiming !== true) return null;
  return `${name} acknowledges entries while it claims the right`;
}
