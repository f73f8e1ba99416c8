/**
 * The invariants on authority: one-runner, no-orphan-vm, one-right and one-grant. A host's right is
 * what it may do without its peer: `sole` is standalone, `elected` may go standalone by itself,
 * `open` needs a quorum grant first, and `ceded` may not. A dead host's metadata page counts, since
 * the host may restart.
 */

import { unreachable } from "../../../../node/core/invariant.ts";
import type { HostEffect } from "../../../../node/core/pair/contract/contract.ts";
import type { Micros } from "../../../record/types.ts";
import { acceptsInput, type Finding, type HostView, type PairView, peerIn } from "./view.ts";

/** Two hosts never accept input at once. Between steps, leases can only expire. */
export function oneRunner({ now, hosts }: PairView): Finding {
  if (!hosts.every(isRunning)) return null;
  let first: HostView | null = null;
  for (const host of hosts) {
    if (!acceptsInput(host, now)) continue;
    if (first !== null) return `${describe(first)} and ${describe(host)} both accept input`;
    first = host;
  }
  return null;
}

/**
 * no-orphan-vm: if both hosts hold a running VM when they reconnect, one must stop it in time, even
 * if it is suspended.
 */
export class OrphanWatch {
  #session: string | null = null;
  #since: Micros = 0;

  /** @param graceUs the longest that a step of the protocol may take */
  check({ now, hosts }: PairView, graceUs: Micros): Finding {
    const [low, high] = hosts;
    const session = low?.peek?.session?.id ?? null;
    const isConnected = session !== null && session === high?.peek?.session?.id;
    if (!isConnected || !hosts.every(isRunning)) {
      this.#session = null;
      return null;
    }
    if (this.#session !== session) {
      this.#session = session;
      this.#since = now;
    }
    const span = now - this.#since;
    return span > graceUs
      ? `both hosts run the VM, ${span / 1_000} ms after they reconnected`
      : null;
  }
}

function isRunning({ peek }: HostView): boolean {
  return peek?.running === true;
}

function describe({ name, peek }: HostView): string {
  return `${name} (${peek?.right ?? "?"})`;
}

const FORBIDDEN = [
  ["sole", "sole"],
  ["elected", "elected"],
  ["elected", "sole"],
  ["elected", "open"],
  ["ceded", "ceded"],
] as const;

/** The two persisted rights are compatible: they can neither deadlock nor cause a split brain. */
export function oneRight({ hosts }: PairView): Finding {
  if (hosts.some(({ isUntrusted }) => isUntrusted)) return null;
  const [low, high] = hosts.map(({ image }) => image.page());
  if (low === null || low === undefined || high === null || high === undefined) return null;
  const isForbidden = FORBIDDEN.some(
    ([one, other]) =>
      (low.right === one && high.right === other) || (low.right === other && high.right === one),
  );
  return isForbidden ? `the persisted rights conflict: ${low.right} and ${high.right}` : null;
}

/** If one host may go standalone, the other has no grant and cannot get one. */
export function oneGrant({ hosts, record }: PairView): Finding {
  if (hosts.some(({ isUntrusted }) => isUntrusted)) return null;
  for (const standalone of hosts) {
    const right = standalone.image.page()?.right;
    if (right !== "sole" && right !== "elected") continue;
    for (const armed of hosts) {
      const page = armed.image.page();
      if (armed === standalone || page?.right !== "open" || page.copy !== "in-sync") continue;
      const service = page.arbiter?.service;
      const stored = service === undefined ? null : record(service);
      if (stored === null || page.gen === null) continue;
      const name = `${standalone.name} is ${right}`;
      if (stored.holder === null && stored.gen?.id === page.gen.id) {
        return `${name} while ${service} would still grant the generation of ${armed.name}`;
      }
      if (stored.holder === armed.name && stored.from?.id === page.gen.id) {
        return `${name} while ${service} has granted the same generation to ${armed.name}`;
      }
    }
  }
  return null;
}

/**
 * intake-has-right and promise-covers-lease: a host accepts input only with the right to (P2), and
 * its peer waits out every lease that it granted (P4). Both are recomputed from the durable
 * metadata page and true time, independently of the host. Input counts as accepted when its entries
 * are passed to the machine.
 */
export function intakeHasRight(view: PairView, name: string, effect: HostEffect): Finding {
  if (effect.kind !== "machine-run") return null;
  const host = view.hosts.find((candidate) => candidate.name === name);
  // A standby only replays input that the active host accepted.
  if (host?.peek?.lockstep?.role === "standby") return null;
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
