/**
 * Admission control: the memory and disk space that a host has set aside for its VMs. A standby
 * reserves as much as the active host, so that a failover never lacks room. The cores of one host
 * share one instance. Each asks `shortage` before it accepts a VM, and then calls `hold`.
 */
import type { VmId } from "../identity.ts";
import { BLOCK_SIZE } from "../units.ts";

export const MIB = 2 ** 20;
/** The size of a WebAssembly page. */
const MEMORY_PAGE = 2 ** 16;

interface Resources {
  readonly memoryMiB: number;
  readonly diskMiB: number;
}

/** An absent resource is unlimited. */
type Capacity = { readonly [Name in keyof Resources]?: number | undefined };

const RESOURCES = [
  ["memoryMiB", "memory"],
  ["diskMiB", "disk space"],
] as const;

export function needsOf(
  memoryPages: number,
  volumes: readonly { readonly blocks: number }[],
): Resources {
  const blocks = volumes.reduce((sum, volume) => sum + volume.blocks, 0);
  return { memoryMiB: (memoryPages * MEMORY_PAGE) / MIB, diskMiB: (blocks * BLOCK_SIZE) / MIB };
}

export class Reservations {
  /** A driver may update it, as free space changes. */
  capacity: Capacity;
  readonly #held = new Map<VmId, Resources>();

  constructor(capacity: Capacity) {
    this.capacity = capacity;
  }

  hold(vm: VmId, needs: Resources): void {
    this.#held.set(vm, needs);
  }

  release(vm: VmId): void {
    this.#held.delete(vm);
  }

  holds(vm: VmId): boolean {
    return this.#held.has(vm);
  }

  /**
   * Why the VM does not fit beside the others, as the end of a sentence that starts with the host's
   * name. Null if it fits.
   */
  shortage(vm: VmId, needs: Resources): string | null {
    const others = [...this.#held].filter(([name]) => name !== vm);
    for (const [resource, label] of RESOURCES) {
      const total = this.capacity[resource] ?? Number.POSITIVE_INFINITY;
      const free = others.reduce((left, [, held]) => left - held[resource], total);
      if (needs[resource] <= free) continue;
      const offered = `${mib(Math.max(0, free))} of ${mib(total)} is unreserved`;
      return `lacks ${label}: ${vm} needs ${mib(needs[resource])}, and ${offered}`;
    }
    return null;
  }
}

function mib(amount: number): string {
  return `${Number(amount.toFixed(3))} MiB`;
}
