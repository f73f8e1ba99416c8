/**
 * The VMs whose guest has failed on this pool host (rule HA11). The host is barred from each for a
 * back-off, which doubles and ends at the crash limit as it does in a pair.
 */
import type { VmId } from "../identity.ts";
import { DEFAULT_POLICY } from "../pair/contract/policy.ts";
import { Eligibility } from "../pair/state/eligibility.ts";
import type { Instant, Milliseconds } from "../units.ts";

export class GuestFailures {
  readonly #firstBackOff: Milliseconds;
  readonly #byVm = new Map<VmId, Eligibility>();

  constructor(firstBackOff: Milliseconds) {
    this.#firstBackOff = firstBackOff;
  }

  /** Returns true if the VM stays barred until this host restarts. */
  add(vm: VmId, now: Instant): boolean {
    const eligibility = this.#byVm.get(vm) ?? new Eligibility(DEFAULT_POLICY.guestCrashLimit);
    this.#byVm.set(vm, eligibility);
    return eligibility.vmFailed(null, now, this.#firstBackOff);
  }

  barred(now: Instant): readonly VmId[] {
    return [...this.#byVm].filter(([, { backOff }]) => now < backOff.until).map(([vm]) => vm);
  }
}
