/**
 * Controls whether clients reach this host under disaster recovery. A host tells each network
 * switch that it runs the VM with an announcement, which acts like gratuitous ARP. On a replica
 * site the VM runs with its guest powered off, and must attract no clients.
 *
 * dr-host.ts therefore passes the host's announcements to `announce`, and the site's state to
 * `setEpoch`. Announcements go out only while the site is active. They carry its epoch, a number
 * that grows with each promotion of a site, so that a switch follows the latest promotion.
 */
import type { HostEffect } from "../../pair/contract/contract.ts";
import type { Announcement } from "../../switch/frames.ts";

type SwitchEffect = Extract<HostEffect, { readonly kind: "send-switch" }>;

export class Announcer {
  readonly #emit: (effect: HostEffect) => void;
  /** The latest announcement for each path to a switch. */
  readonly #latest = new Map<string, readonly [SwitchEffect, Announcement]>();
  #epoch: number | null = null;

  constructor(emit: (effect: HostEffect) => void) {
    this.#emit = emit;
  }

  announce(effect: SwitchEffect, announcement: Announcement): void {
    this.#latest.set(`${effect.switch}/${effect.bridge ?? ""}`, [effect, announcement]);
    const epoch = this.#epoch;
    if (epoch === null) return;
    this.#emit({
      ...effect,
      frame: { kind: "announce", announcement: { ...announcement, epoch } },
    });
  }

  /** @param epoch null while the site is not active */
  setEpoch(epoch: number | null): void {
    if (epoch === this.#epoch) return;
    this.#epoch = epoch;
    for (const [effect, announcement] of this.#latest.values()) {
      const { vm, vmBoot } = announcement;
      if (epoch !== null) this.announce(effect, announcement);
      else this.#emit({ ...effect, frame: { kind: "withdraw", vm, vmBoot, isLost: false } });
    }
  }
}
