/**
 * Decides where a pool's VMs restart, and how many host failures the pool tolerates. A pool is a
 * group of hosts with shared storage. Memory is the only resource, and a running VM is never moved
 * or stopped to make room.
 *
 * The functions are pure, so every host reaches the same plan from the same state. Hosts call
 * `nextStart` and `failuresTolerated`. The harness calls `admit` before it starts a pool.
 */
import type { HostId, VmId } from "../identity.ts";

/** In restart order. Capacity is reserved for all but `best-effort`. */
export const PRIORITIES = ["high", "normal", "best-effort"] as const;
export type Priority = (typeof PRIORITIES)[number];

/** The searches are exact, so their cost grows exponentially with the number of VMs. */
export const POOL_VMS_MAX = 8;
export const POOL_HOSTS_MAX = 16;

export interface PlannedHost {
  readonly host: HostId;
  readonly memoryPages: number;
}

export interface PlannedVm {
  readonly vm: VmId;
  readonly memoryPages: number;
  readonly priority: Priority;
  /** Hosts on which it must not start. */
  readonly barredFrom?: readonly HostId[];
}

export type Placement = ReadonlyMap<VmId, HostId>;

export interface Pool {
  /** The live hosts. */
  readonly hosts: readonly PlannedHost[];
  readonly vms: readonly PlannedVm[];
  /** A VM without an entry is not running. */
  readonly placement: Placement;
}

/** Free memory by host. */
type FreeMemory = Map<HostId, number>;

/**
 * The stopped VM to start next and its host, or null if none fits. VMs are considered in order of
 * priority, and the host is chosen so that the later ones still fit.
 */
export function nextStart(pool: Pool): { readonly vm: VmId; readonly host: HostId } | null {
  const stopped = pool.vms
    .filter(({ vm }) => !pool.placement.has(vm))
    .sort((left, right) => PRIORITIES.indexOf(left.priority) - PRIORITIES.indexOf(right.priority));
  const chosen: PlannedVm[] = [];
  let plan: Placement = new Map();
  for (const vm of stopped) {
    const packed = pack([...chosen, vm], freeMemoryOf(pool));
    if (packed === null) continue;
    chosen.push(vm);
    plan = packed;
  }
  const [first] = chosen;
  const host = first === undefined ? undefined : plan.get(first.vm);
  return first === undefined || host === undefined ? null : { vm: first.vm, host };
}

/** The placement after every stopped VM that fits has started. */
export function startAll(pool: Pool): Placement {
  const placement = new Map(pool.placement);
  for (;;) {
    const next = nextStart({ ...pool, placement });
    if (next === null) return placement;
    placement.set(next.vm, next.host);
  }
}

/**
 * The largest number of hosts that may fail at once, whichever they are, such that every VM with
 * reserved capacity can run afterwards. -1 if those VMs do not fit even now.
 */
export function failuresTolerated(pool: Pool): number {
  const freeMemory = freeMemoryOf(pool);
  const reserved = pool.vms.filter(({ priority }) => priority !== "best-effort");
  const busy = new Set(reserved.map(({ vm }) => pool.placement.get(vm)));
  const hosts = byMostFreeMemory(freeMemory);
  // Hosts without such a VM differ only in free memory, so the worst case loses the largest.
  const spare = hosts.filter((host) => !busy.has(host));
  let tolerated = hosts.length - 1;
  for (const failed of subsetsOf(hosts.filter((host) => busy.has(host)))) {
    while (failed.length <= tolerated) {
      const lost = [...failed, ...spare.slice(0, tolerated - failed.length)];
      const surviving: FreeMemory = new Map(
        [...freeMemory].filter(([host]) => !lost.includes(host)),
      );
      const displaced = reserved.filter(({ vm }) => !surviving.has(pool.placement.get(vm) ?? ""));
      if (pack(displaced, surviving) !== null) break;
      tolerated = lost.length - 1;
    }
  }
  return tolerated;
}

export type Admission =
  | { readonly ok: true; readonly placement: Placement; readonly tolerated: number }
  /** `tolerated` is what the pool would tolerate with the VM; -1 if the VM does not fit at all. */
  | { readonly ok: false; readonly vm: VmId; readonly tolerated: number };

/** Admits the VMs if the pool then tolerates `failures`. Otherwise names the first one too many. */
export function admit(
  hosts: readonly PlannedHost[],
  vms: readonly PlannedVm[],
  failures: number,
): Admission {
  const placement = startAll({ hosts, vms, placement: new Map() });
  const tolerated = placement.size < vms.length ? -1 : failuresTolerated({ hosts, vms, placement });
  const last = vms.at(-1);
  if (tolerated >= failures || last === undefined) return { ok: true, placement, tolerated };
  const without = admit(hosts, vms.slice(0, -1), failures);
  return without.ok ? { ok: false, vm: last.vm, tolerated } : without;
}

function freeMemoryOf({ hosts, vms, placement }: Pool): FreeMemory {
  return new Map(
    hosts.map(({ host, memoryPages }) => {
      const running = vms.filter(({ vm }) => placement.get(vm) === host);
      return [host, running.reduce((free, vm) => free - vm.memoryPages, memoryPages)];
    }),
  );
}

function byMostFreeMemory(freeMemory: FreeMemory): readonly HostId[] {
  return [...freeMemory].sort((left, right) => right[1] - left[1]).map(([host]) => host);
}

/** Bin packing with backtracking: the largest VM first, on the host with most free memory first. */
function pack(vms: readonly PlannedVm[], freeMemory: FreeMemory): Map<VmId, HostId> | null {
  const [largest, ...rest] = vms.toSorted((left, right) => right.memoryPages - left.memoryPages);
  if (largest === undefined) return new Map();
  const tried = new Set<string>();
  for (const host of byMostFreeMemory(freeMemory)) {
    const free = freeMemory.get(host) ?? 0;
    if (free < largest.memoryPages || largest.barredFrom?.includes(host) === true) continue;
    // Hosts with the same free memory and the same bars are interchangeable.
    const kind = [free, ...rest.map(({ barredFrom }) => barredFrom?.includes(host))].join();
    if (tried.has(kind)) continue;
    tried.add(kind);
    const packed = pack(rest, new Map(freeMemory).set(host, free - largest.memoryPages));
    if (packed !== null) return packed.set(largest.vm, host);
  }
  return null;
}

function subsetsOf(hosts: readonly HostId[]): readonly (readonly HostId[])[] {
  return Array.from({ length: 2 ** hosts.length }, (_, bits) =>
    hosts.filter((_host, index) => (bits >> index) % 2 === 1),
  );
}
