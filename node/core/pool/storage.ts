/**
 * The state machine of a pool's shared storage. It holds the only copy of each VM's disk, collects
 * the hosts' heartbeats, and leases each VM to one host at a time. A driver calls `step` for each
 * event and performs the returned effects (contract.ts).
 */
import type { HostId, VmId } from "../identity.ts";
import type { Instant } from "../units.ts";
import type { Clocks, PoolConfig, PoolCore, PoolEffect, PoolEvent } from "./contract.ts";
import type { LiveHost, PoolMessage, StorageHeartbeat } from "./messages.ts";
import { SharedDisk } from "./shared-disk.ts";
import { type PoolTiming, poolTiming } from "./timing.ts";

type Config = Pick<PoolConfig, "timeout" | "readsDisk">;

export class Storage implements PoolCore {
  readonly #timing: PoolTiming;
  readonly #config: Config;
  readonly #liveHosts = new Map<HostId, { readonly slot: LiveHost; readonly at: Instant }>();
  readonly #disks = new Map<VmId, SharedDisk>();
  readonly #effects: PoolEffect[] = [];

  constructor(config: Config) {
    this.#config = config;
    this.#timing = poolTiming(config.timeout);
  }

  step(event: PoolEvent, { now }: Clocks): readonly PoolEffect[] {
    if (event.kind === "start") {
      const { readsDisk = false } = this.#config;
      const options = { effects: this.#effects, expiry: this.#timing.expiry, now, readsDisk };
      for (const [vm, contents] of event.disks) {
        this.#disks.set(vm, new SharedDisk(vm, contents, options));
      }
    } else if (event.kind === "message") {
      this.#onMessage(event.peer, event.message, now);
    } else if ("token" in event) {
      this.#disks.get(event.vm)?.complete(event);
    }
    return this.#effects.splice(0);
  }

  #onMessage(host: HostId, message: PoolMessage, now: Instant): void {
    if (message.kind === "storage-heartbeat") this.#onHeartbeat(host, message, now);
    if (message.kind === "read" || message.kind === "fetch" || message.kind === "write") {
      this.#disks.get(message.vm)?.access(host, message);
    }
  }

  #onHeartbeat(
    host: HostId,
    { sentAt, hasLease, peers, barred, claims }: StorageHeartbeat,
    now: Instant,
  ): void {
    if (hasLease)
      this.#liveHosts.set(host, { slot: { host, peers, ...(barred && { barred }) }, at: now });
    else this.#liveHosts.delete(host);
    const slots = [...this.#liveHosts.values()]
      .filter(({ at }) => now - at < this.#timing.timeout)
      .map(({ slot }) => slot);
    const vms = [...this.#disks].flatMap(([vm, disk]) => {
      disk.updateLease(host, claims.find((claim) => claim.vm === vm) ?? null, now);
      return disk.ownership(now) ?? [];
    });
    const message = { kind: "state", sentAt, slots, vms } as const;
    this.#effects.push({ kind: "send", peer: host, message });
  }
}
