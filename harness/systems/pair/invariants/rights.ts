/**
 * The invariants on which host may run the VM: one-runner, no-orphan-vm, one-right and one-grant.
 * rule-watch.ts calls them in the simulator. A host's right is what it may do without its peer:
 * - `sole`: it is standalone.
 * - `elected`: it may go standalone by itself.
 * - `open`: it needs a grant from the quorum service first.
 * - `ceded`: it may not go standalone.
 *
 * The right is persisted in the host's metadata page. A dead host's page counts too, since the host
 * may restart.
 */

import type { Micros } from "../../../record/types.ts";
import { acceptsInput, type Finding, type HostView, type PairView } from "./view.ts";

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

/** Pairs of rights that the two hosts must never have persisted at once, in either order. */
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
