/**
 * Decides which stopped VM a host claims in a pool, a group of hosts that restart each other's VMs
 * from shared storage. `PoolHost` calls `nextClaim` with each reply of the storage. There is no
 * leader: every member runs the planner on that same state, and VMs start one at a time, so the
 * members reach the same plan.
 */
import type { HostId, VmId } from "../identity.ts";
import type { Instant } from "../units.ts";
import type { PoolConfig, PoolNote } from "./contract.ts";
import type { PoolState } from "./messages.ts";
import { failuresTolerated, nextStart, type Pool } from "./planner.ts";
import { type PoolTiming, poolTiming } from "./timing.ts";

type Report = (note: PoolNote & { readonly vm?: VmId }) => void;

export class Restarts {
  readonly #host: HostId;
  readonly #config: PoolConfig;
  readonly #timing: PoolTiming;
  readonly #report: Report;
  readonly #stoppedSince = new Map<VmId, Instant>();
  /** The planner's last input and result. It runs only when the input changes. */
  #plan: { readonly input: string; readonly next: ReturnType<typeof nextStart> } | null = null;
  #isReporting = false;

  constructor(host: HostId, config: PoolConfig, report: Report) {
    this.#host = host;
    this.#config = config;
    this.#timing = poolTiming(config.timeout);
    this.#report = report;
  }

  /** The VM that this host should claim now, if any. */
  nextClaim(state: PoolState, members: readonly HostId[], now: Instant): VmId | null {
    const { vms } = state;
    for (const { vm, owner, token } of vms) {
      if (owner !== null) this.#stoppedSince.delete(vm);
      else if (!this.#stoppedSince.has(vm)) {
        this.#stoppedSince.set(vm, now);
        if (token !== null) this.#report({ what: "suspect", vm, why: `no host holds ${vm}` });
      }
    }
    const next = this.#planNextStart(state, members);
    if (next?.host !== this.#host) return null;
    const isFirstStart =
      members.length < this.#config.hosts.length && vms.every(({ token }) => token === null);
    const delay = isFirstStart ? this.#timing.joinTimeout : this.#timing.restartDelay;
    return now - (this.#stoppedSince.get(next.vm) ?? now) >= delay ? next.vm : null;
  }

  /** Forgets what the host saw before it was fenced. */
  reset(): void {
    this.#stoppedSince.clear();
    this.#plan = null;
  }

  #planNextStart(
    { vms, slots }: PoolState,
    members: readonly HostId[],
  ): ReturnType<typeof nextStart> {
    const barredFrom = (vm: VmId): readonly HostId[] =>
      slots.filter(({ barred }) => barred?.includes(vm)).map(({ host }) => host);
    const input = JSON.stringify([members, vms.map(({ vm, owner }) => [owner, barredFrom(vm)])]);
    if (this.#plan?.input === input) return this.#plan.next;
    const pool: Pool = {
      hosts: this.#config.hosts.filter(({ host }) => members.includes(host)),
      vms: this.#config.vms.filter(({ vm }) => vms.some((listed) => listed.vm === vm)),
      placement: new Map(vms.flatMap(({ vm, owner }) => (owner === null ? [] : [[vm, owner]]))),
    };
    // The member with the lowest name reports the plan, and keeps doing so if its view changes.
    this.#isReporting ||= members[0] === this.#host;
    if (this.#isReporting) {
      this.#report({ what: "pool", members, tolerates: failuresTolerated(pool) });
    }
    const withBars = pool.vms.map((vm) => ({ ...vm, barredFrom: barredFrom(vm.vm) }));
    this.#plan = { input, next: nextStart({ ...pool, vms: withBars }) };
    return this.#plan.next;
  }
}
