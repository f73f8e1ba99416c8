/**
 * Detects that a native guest (a real program or VM image) filled its volume or exited by itself,
 * so that no injected fault is blamed for the outage.
 */
import { eventsNamed, type StoredEvent } from "../../record/events.ts";
import type { CheckResult, Micros, RunEvent } from "../../record/types.ts";
import type { AnyOperation } from "../shared/operations.ts";
import { READS } from "./commit-cost.ts";
import { guestStarts } from "./guest-starts.ts";

type Call = Pick<AnyOperation, "f" | "invokedAt" | "end">;

export interface GuestTrouble {
  readonly checks: readonly CheckResult[];
  readonly warnings: readonly string[];
}

/** The service was not restored if most writes of this last period failed. */
const LAST_WRITES: Micros = 1_000_000;

const seconds = (at: Micros): string => `${(at / 1_000_000).toFixed(1)} s`;

/**
 * The check `volume` fails if the volume filled up and the guest then exited or kept failing writes.
 * Either finding alone is a warning.
 */
export function checkGuestExits(
  events: readonly RunEvent[],
  operations: readonly Call[],
): GuestTrouble {
  const full = fullVolumeAlert(events);
  const exits = ownExitsIn(events);
  const [first] = exits;
  const times = exits.length === 1 ? "once, at" : `${exits.length} times, first at`;
  const findings = [
    ...(full === undefined ? [] : [`${full.detail}, since ${seconds(full.at)}`]),
    ...(first === undefined
      ? []
      : [`the guest exited ${times} ${seconds(first.at)}: ${first.why}`]),
    ...shutdownsOf(events),
  ];
  if (stoppedByVolumeAt(events, operations) === null) return { checks: [], warnings: findings };
  const why = `${findings.join("; ")}. Raise topology.volumeBlocks, or write less`;
  return { checks: [{ name: "volume", verdict: "fail", why }], warnings: [] };
}

/** When the volume filled up, if the guest then exited or kept failing writes. */
export function stoppedByVolumeAt(
  events: readonly RunEvent[],
  calls: readonly Call[],
): Micros | null {
  const full = fullVolumeAlert(events);
  if (full === undefined) return null;
  const hasExited = ownExitsIn(events).some(({ at }) => at >= full.at);
  return hasExited || areLastFailing(calls) ? full.at : null;
}

function fullVolumeAlert(events: readonly RunEvent[]): StoredEvent<"alert"> | undefined {
  return eventsNamed(events, "alert").find(({ code }) => code === "volume-full");
}

function ownExitsIn(events: readonly RunEvent[]): readonly StoredEvent<"vm">[] {
  const late = eventsNamed(events, "guest-not-started").filter(({ cause }) => cause === "timeout");
  const reported = new Set([...eventsNamed(events, "guest-exited"), ...late].map(({ why }) => why));
  return eventsNamed(events, "vm").filter(
    ({ state, why, isOwnExit }) => state === "trapped" && (reported.has(why) || isOwnExit === true),
  );
}

/** The reboots of a set-up, before the first reply, disturb no measurement. */
function shutdownsOf(events: readonly RunEvent[]): readonly string[] {
  const servedAt = guestStarts(events)[0]?.at ?? 0;
  const changes = eventsNamed(events, "guest-power").filter(({ at }) => at > servedAt);
  return Object.entries({ rebooting: "rebooted", off: "powered off" }).flatMap(([name, verb]) => {
    const first = changes.find(({ state }) => state === name);
    return first === undefined ? [] : `the guest ${verb} by itself, first at ${seconds(first.at)}`;
  });
}

function areLastFailing(operations: readonly Call[]): boolean {
  const writes = operations.filter(({ f }) => !READS.includes(f));
  const end = writes.reduce((last, { invokedAt }) => Math.max(last, invokedAt), 0);
  const last = writes.filter(({ invokedAt }) => invokedAt > end - LAST_WRITES);
  return 2 * last.filter((call) => call.end.kind !== "ok").length > last.length;
}
