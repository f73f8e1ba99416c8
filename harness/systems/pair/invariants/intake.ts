/**
 * Two invariants of the simulator that keep both hosts from serving at once. Both are recomputed
 * from a host's durable metadata page and true time, independently of the host. P2 and P4 are rules
 * in docs/internals/protocol/authority.md.
 *
 * intake-has-right (P2): a host accepts input only if its persisted right allows that. The rights
 * `sole` (standalone) and `elected` (the agreed survivor) always do. `open` and `ceded` also need a
 * lease from the peer.
 *
 * promise-covers-lease (P4): the peer waits out every lease that it granted.
 */

import { unreachable } from "../../../../node/core/invariant.ts";
import type { HostEffect } from "../../../../node/core/pair/contract/contract.ts";
import { type Finding, type HostView, type PairView, peerIn } from "./view.ts";

/** Input counts as accepted when its entries are passed to the host's instance of the VM. */
export function intakeHasRight(view: PairView, name: string, effect: HostEffect): Finding {
  return effect.kind === "machine-run" ? hasRight(view, name) : null;
}

/** reply-has-lease: a native program's reply leaves only while its host could accept input. */
export function replyHasLease(view: PairView, name: string): Finding {
  return hasRight(view, name) === null ? null : `a reply of ${name} passes an ended lease`;
}

export function hasRight(view: PairView, name: string): Finding {
  const host = view.hosts.find((candidate) => candidate.name === name);
  // A standby only replays input that the active host accepted.
  if (host?.peek?.lockstep?.role === "standby") return null;
  if (host?.peek?.isDetached === true) return hasPeerDisk(view, host);
  // A redirected VM keeps running, under a lease, while its host's disk is swapped for a blank one.
  const page = host?.image.page() ?? (host?.isUntrusted === true ? host.peek?.page : null);
  if (host?.peek === null || host === undefined || page === null || page === undefined) {
    return `${name} runs its machine without a metadata page`;
  }
  const isCurrent = page.copy === "in-sync" || page.copy === "ahead";
  if (!isCurrent) return `${name} accepts input on a copy that is ${page.copy}`;
  switch (page.right) {
    case "sole":
    case "elected":
      return null;
    case "open":
    case "ceded":
      return isLeased(host, view.now)
        ? null
        : `${name} (${page.right}) accepts input without a lease`;
    case "none":
      return `${name} accepts input with no right`;
    default:
      return unreachable(page.right);
  }
}

/** The metadata on a disk that the VM has left gives no right, whatever it says. */
function hasPeerDisk(view: PairView, host: HostView): Finding {
  if (!isLeased(host, view.now)) return `${host.name} accepts input without a disk or a lease`;
  const peer = peerIn(view, host.name);
  if (peer?.isUntrusted === true || peer?.image.page()?.vmBoot?.id === host.peek?.vmBoot?.id)
    return null;
  return `${host.name} accepts input on a peer's disk that belongs to another boot`;
}

function isLeased({ peek, clock }: HostView, now: number): boolean {
  const until = peek?.leaseUntil ?? null;
  return until !== null && now < clock.when(until);
}

/** Tolerance for floating-point error in clock readings, in microseconds. */
const ROUNDING = 1e-3;

/**
 * With each lease, the peer promises not to take over. In true time, that promise must last at
 * least as long as the lease, or both hosts could serve at once.
 */
export function promiseCoversLease(view: PairView): Finding {
  for (const host of view.hosts) {
    const until = host.peek?.leaseUntil ?? null;
    if (until === null) continue;
    const lease = host.clock.when(until);
    if (view.now >= lease) continue;
    const peer = peerIn(view, host.name);
    const promise = peer?.peek?.promiseUntil;
    if (peer === null || promise === undefined) continue;
    const end = peer.clock.when(promise);
    if (end + ROUNDING >= lease) continue;
    const short = ((lease - end) / 1_000).toFixed(3);
    return `the lease of ${host.name} outlives the promise of ${peer.name} by ${short} ms`;
  }
  return null;
}
