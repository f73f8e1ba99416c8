/**
 * What a host knows of promotions. Unlike a `Site`, this outlasts the VM's boots, so a boot knows at
 * once whether its site was replaced (rule DR14).
 */
import type { HostEvent } from "../../pair/contract/contract.ts";
import type { Instant } from "../../units.ts";
import { WAN_TIMEOUT_MS } from "../wan.ts";

export class Epochs {
  /** The highest that a switch has reported. Null until one reports, or all have timed out. */
  ofSwitches: number | null = null;
  #ofOtherSite = 0;
  /** The highest that this host has acted on. */
  #own = 0;
  #listeningSince: Instant | null = null;

  observe(event: HostEvent): void {
    this.#listeningSince ??= event.now;
    if (event.now - this.#listeningSince > WAN_TIMEOUT_MS) this.ofSwitches ??= 0;
    const probed = epochOfProbe(event);
    if (probed !== null) this.ofSwitches = Math.max(this.ofSwitches ?? 0, probed);
    if (event.kind === "wan" && event.what === "frame" && event.frame.kind === "heartbeat")
      this.#ofOtherSite = Math.max(this.#ofOtherSite, event.frame.record?.epoch ?? 0);
    if (event.kind === "machine-result")
      this.#own = Math.max(this.#own, event.result.replies?.at(-1)?.record.epoch ?? 0);
  }

  /** True once for each promotion that the site's record did not have at its last boot here. */
  takeLaterPromotion(): boolean {
    const own = this.#own;
    this.#own = Math.max(own, this.ofSwitches ?? 0, this.#ofOtherSite);
    return this.#own > own;
  }
}

/** A host without its LAN gets the probes of a switch through its peer. */
function epochOfProbe(event: HostEvent): number | null {
  const carrier = event.kind === "peer-frame" ? event.frame.body : event;
  if (carrier.kind !== "switch-frame" && carrier.kind !== "from-switch") return null;
  return carrier.frame.kind === "beat" ? (carrier.frame.epoch ?? 0) : null;
}
