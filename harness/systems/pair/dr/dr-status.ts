/**
 * Derives the status of disaster recovery from the events of the primary and the recovery site. A
 * `Holder` is the host that last reported its site's role. Each promotion starts a new epoch.
 */

import { type DrSiteName, type DrStatus, RECOVERY_HOST } from "../../../record/dr.ts";
import { type LagSample, LagTracker } from "../../../record/dr-lag.ts";
import { eventFold } from "../../../record/event-fold.ts";
import { isEvent } from "../../../record/events.ts";
import type { RunEvent } from "../../../record/types.ts";

interface Holder {
  readonly host: string;
  readonly role: string;
  readonly epoch: number;
}

interface Folded
  extends Pick<DrStatus, "epoch" | "link" | "saved">,
    Record<DrSiteName, Holder | null> {
  readonly tracker: LagTracker;
  /** The latest sample of this epoch. */
  readonly lag: LagSample | null;
  /** The host of the pair on which the VM last started, while it runs there. */
  readonly newestHost: string | null;
}

const SITES = ["primary", "recovery"] as const;
const NEW_EPOCH = { link: "disconnected", lag: null } as const;

const fold = eventFold<Folded>(
  () => ({
    ...NEW_EPOCH,
    epoch: 0,
    primary: null,
    recovery: null,
    saved: [],
    newestHost: null,
    tracker: new LagTracker(),
  }),
  take,
);

const isEnd = (event: RunEvent): boolean =>
  event.what === "exit" || (event.what === "vm" && event.state === "stopped");

function take(state: Folded, event: RunEvent): Folded {
  const lag = state.tracker.take(event);
  return takeRole(lag?.epoch === state.epoch ? { ...state, lag } : state, event);
}

/** A host that wakes from a pause after a failover reports a stale role until it stops its VM. */
function takeRole(state: Folded, event: RunEvent): Folded {
  const host = String(event.what === "exit" ? event.process : event.source.split(" ")[1]);
  if (host === RECOVERY_HOST) return takeFrom(host, state, event);
  if (event.what === "vm" && event.state === "ready") return { ...state, newestHost: host };
  if (event.what === "dr-role" && host !== (state.newestHost ?? host)) return state;
  const hasEnded = host === state.newestHost && isEnd(event);
  return takeFrom(host, hasEnded ? { ...state, newestHost: null } : state, event);
}

function takeFrom(host: string, state: Folded, event: RunEvent): Folded {
  const site = host === RECOVERY_HOST ? "recovery" : "primary";
  if (isEvent(event, "dr-role")) {
    const { epoch, role } = event;
    const latest = epoch > state.epoch ? { ...NEW_EPOCH, epoch } : {};
    return { ...state, ...latest, [site]: { host, epoch, role } };
  }
  if (isEvent(event, "dr-saved")) return { ...state, saved: [...state.saved, event.file] };
  if (state[site]?.host !== host) return state;
  if (isEnd(event)) return { ...state, [site]: null, link: "disconnected" };
  if (event.what === "dr-synced") return { ...state, link: "streaming" };
  if (!isEvent(event, "dr-lag") || event.epoch !== state.epoch) return state;
  return { ...state, link: event.link };
}

/** @param unloggedLag the latest lag report, which a live cluster keeps out of its log */
export function drStatusOf(
  bed: { events(): readonly RunEvent[] },
  unloggedLag: RunEvent | null = null,
): DrStatus {
  const state = unloggedLag === null ? fold(bed) : take(fold(bed), unloggedLag);
  const { epoch, link, lag, saved } = state;
  const roleOf = (holder: Holder | null): string =>
    holder?.role === "active" && holder.epoch < epoch ? "stale" : (holder?.role ?? "down");
  const sites = { primary: roleOf(state.primary), recovery: roleOf(state.recovery) };
  const site = SITES.find((name) => sites[name] === "active");
  const active = site === undefined ? null : { site, host: state[site]?.host ?? "" };
  const status = { epoch, active, sites, link, lagMs: lag?.lagMs ?? null, saved };
  return lag?.isLowerBound === true ? { ...status, isLagLowerBound: true } : status;
}
