/**
 * Derives the stages of a failover from the hosts' events.
 *
 * In a pair of hosts, the survivor needs a grant from the quorum service. In a pool, whose hosts
 * restart VMs from shared storage, it needs a fencing token from that storage (event `token`).
 * Either way it then announces the VM: it tells the network switches to send it the clients.
 */
import type { Micros, RunEvent, Stages } from "../../record/types.ts";
import { type FaultInstant, isAnnouncement, nameOf } from "../shared/events.ts";
import type { Gap } from "./gaps.ts";
import { memberStagesOf } from "./member-stages.ts";

export const NO_STAGES: Stages = {
  detectMs: null,
  arbitrateMs: null,
  startMs: null,
  serveMs: null,
};

/** The events that the stages and the time to redundancy rest on. */
const RELEVANT: ReadonlySet<string> = new Set([
  ...["state", "exit", "page", "suspect", "claim", "vm", "token", "teardown", "redundancy"],
  ...["guest-mounted", "guest-booted", "guest-member"],
]);

/**
 * Selects and sorts the relevant events once, for use with every fault. If the harness heals a fault
 * after the fault phase, they end with that phase: later redundancy is not the system's doing.
 */
export function recoveryEvents(events: readonly RunEvent[]): readonly RunEvent[] {
  const end = events.find(({ what }) => what === "converged" || what === "not-converged")?.at;
  const isCleanup = (event: RunEvent): boolean =>
    event.what === "fault" && event.state === "healed" && event.at >= (end ?? Infinity);
  const until = events.some(isCleanup) ? end : undefined;
  return events
    .filter(({ what, at }) => RELEVANT.has(what) && at <= (until ?? Infinity))
    .sort((left, right) => left.at - right.at);
}

/**
 * Splits a gap in service into consecutive stages. `detect` ends when the survivor suspects its
 * peer or sends a claim to the quorum service. `arbitrate` ends when it has persisted that it is
 * standalone (a `page` event with `right: "sole"`), or in a pool when its token is granted. `start`
 * ends when it announces the VM, and `serve` at the first acknowledgement. A stage is null if
 * either boundary is missing, as when only the standby died.
 */
export function stagesOf(gap: Gap, fault: FaultInstant, events: readonly RunEvent[]): Stages {
  const window = events
    .filter((event) => event.at >= Math.min(gap.from, fault.at) && event.at <= gap.to)
    .sort((left, right) => left.at - right.at);
  const survivor = survivorOf(gap, window);
  if (survivor === null) return NO_STAGES;
  const own = window.filter((event) => nameOf(event.source, "host") === survivor);
  const grant =
    own.find(isSolePage) ??
    window.find(
      (event) => event.what === "token" && event.state === "granted" && event.host === survivor,
    );
  const right = grant?.at ?? null;
  const announced = own.find(
    (event) => isAnnouncement(event) && (right === null || event.at >= right),
  );
  const suspected = own.find(
    (event) => isSuspicion(event) && event.at <= (right ?? announced?.at ?? gap.to),
  );
  const started = announced !== undefined && announced.at >= gap.from ? announced.at : null;
  const decided = boundaryIn(right, started, gap);
  const detected = boundaryIn(suspected?.at ?? null, decided, gap);
  return {
    detectMs: span(gap.from, detected),
    arbitrateMs: span(detected, decided),
    startMs: span(decided, started),
    ...bootStagesOf(own, detected ?? gap.from, decided, started),
    serveMs: span(started, gap.to),
  };
}

/**
 * The parts of the start of a native guest: an ordinary program or VM image on the mirrored disk.
 * Empty for a WebAssembly guest, and for a boot that was under way before its stage.
 */
function bootStagesOf(
  own: readonly RunEvent[],
  notBefore: Micros,
  decided: Micros | null,
  started: Micros | null,
): Partial<Stages> {
  const last = (isIt: (event: RunEvent) => boolean): Micros | undefined =>
    own.findLast((event) => event.at <= (started ?? 0) && isIt(event))?.at;
  const booted = last(({ what }) => what === "guest-booted");
  const mounted = booted ?? last(({ what }) => what === "guest-mounted");
  if (mounted === undefined) return {};
  const booting = last((event) => event.what === "vm" && event.state === "booting");
  const loaded = last((event) => event.what === "vm" && event.state === "ready");
  const from = decided ?? booting ?? loaded ?? mounted;
  // A takeover from memory is `ready` again, long after the mount.
  if (from < notBefore || (loaded ?? mounted) < from || mounted < (loaded ?? mounted)) return {};
  return {
    loadMs: span(decided ?? booting, loaded),
    [booted === undefined ? "mountMs" : "osBootMs"]: span(loaded, mounted),
    recoverMs: span(mounted, started),
    ...memberStagesOf(own, mounted, started ?? mounted),
  };
}

/** The first host to go standalone in the window, else the one that announced during the gap. */
function survivorOf(gap: Gap, window: readonly RunEvent[]): string | null {
  const standalone = window.find((it) => nameOf(it.source, "host") !== null && isSolePage(it));
  const announced = window.find((event) => isAnnouncement(event) && event.at >= gap.from);
  const chosen = standalone ?? announced;
  return chosen === undefined ? null : nameOf(chosen.source, "host");
}

const isSolePage = (event: RunEvent): boolean => event.what === "page" && event.right === "sole";

function isSuspicion(event: RunEvent): boolean {
  return event.what === "suspect" || (event.what === "claim" && event.state === "sent");
}

/**
 * The old host, or a service in front, can still reply after the survivor's first steps. A stage
 * that ended before that reply took none of the downtime; boots.ts checks whether the reply was
 * possible. If the next stage had ended too, the boundary belongs to another incident.
 */
function boundaryIn(boundary: Micros | null, next: Micros | null, gap: Gap): Micros | null {
  if (boundary === null || boundary >= gap.from) return boundary;
  return next === null ? null : gap.from;
}

/** Times are whole microseconds, so a smaller difference is a floating-point error. */
const ROUNDING_MS = 0.001;

/** The rule that the stages of a downtime break, if any. */
export function ruleBrokenByStages(stages: Stages, downtimeMs: number): string | null {
  const negative = Object.entries<number | null>({ ...stages }).find(([, ms]) => Number(ms) < 0);
  if (negative !== undefined) return `no stage is negative, but ${negative[0]} was`;
  const { detectMs, arbitrateMs, startMs, serveMs, loadMs, recoverMs } = stages;
  const boot =
    recoverMs === undefined ? [startMs] : [loadMs, stages.mountMs ?? stages.osBootMs, recoverMs];
  const addsUp = (parts: readonly (number | null | undefined)[]): boolean => {
    const restMs = parts.reduce<number>((rest, ms) => rest - (ms ?? 0), downtimeMs);
    const isComplete = parts.every((ms) => typeof ms === "number");
    return restMs > -ROUNDING_MS && (restMs < ROUNDING_MS || !isComplete);
  };
  const others = [detectMs, arbitrateMs, serveMs];
  if (addsUp([...others, startMs]) && addsUp([...others, ...boot])) return null;
  return "the stages add up to the downtime, but these did not";
}

function span(from: Micros | null | undefined, to: Micros | null | undefined): number | null {
  if (from === null || from === undefined || to === null || to === undefined) return null;
  return (to - from) / 1_000;
}
