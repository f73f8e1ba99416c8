/**
 * Adds disaster recovery to a host. `withDisasterRecovery` wraps the host's state machine (its
 * core), and the driver passes events to the wrapper as it would to the core. The recovery site
 * runs the same core without a peer.
 *
 * While the machine (the sandbox that executes the guest) runs on this host, the wrapper keeps a
 * `Site`, which replicates to or from the other site. The wrapper passes it WAN frames, promotion
 * commands and the guest's writes. The site's requests to the copy of the volume go into the
 * machine as input.
 */

import { sameBoot, type VmBoot } from "../../identity.ts";
import type { EventOf, HostConfig, HostEffect, HostEvent } from "../../pair/contract/contract.ts";
import type { HostCore } from "../../pair/host/host.ts";
import type { DrCommand, DrConfig, WanEvent } from "../contract/messages.ts";
import { GUEST_VOLUME } from "../copy.ts";
import type { SitePort } from "../port.ts";
import { Site } from "../site.ts";
import { Wan } from "../wan.ts";
import { Announcer } from "./announcer.ts";
import { withoutRepairable, withSiteMetadata } from "./damaged-boot.ts";
import { Epochs } from "./epochs.ts";
import { MachineCalls } from "./machine-calls.ts";

/** Bounds the work of a step on a disk with much damage. */
const REPAIRS_AT_ONCE = 256;

/** The state that ends when the machine stops or moves to the peer. */
interface RunningMachine {
  readonly vmBoot: VmBoot;
  readonly site: Site;
  readonly calls: MachineCalls;
  readonly announcer: Announcer;
}

/** Returns `core` itself if the configuration has no recovery site. */
export function withDisasterRecovery(core: HostCore, config: HostConfig): HostCore {
  return config.dr === undefined ? core : new DrHost(core, config, config.dr);
}

class DrHost implements HostCore {
  readonly #core: HostCore;
  readonly #config: HostConfig;
  readonly #dr: DrConfig;
  readonly #emit = (effect: HostEffect): void => void this.#effects.push(effect);
  readonly #wan = new Wan(this.#emit);
  readonly #epochs = new Epochs();
  #machine: RunningMachine | null = null;
  #effects: HostEffect[] = [];
  #now = 0;
  #verification: { readonly done: () => void; isStarted: boolean } | null = null;
  /** Identifies the latest request to save blocks. It is negative, unlike the core's tokens. */
  #saveToken = 0;
  #pendingSave: { readonly isLast: boolean; readonly done: (error: string | null) => void } | null =
    null;
  #savedBlocks = 0;

  constructor(core: HostCore, config: HostConfig, dr: DrConfig) {
    this.#core = core;
    this.#config = config;
    this.#dr = dr;
  }

  peek(): ReturnType<HostCore["peek"]> {
    return this.#core.peek();
  }

  step(event: HostEvent): readonly HostEffect[] {
    const { now, wallMs, isMoreDue = false } = event;
    this.#effects = [];
    this.#now = now;
    this.#epochs.observe(event);
    const isIntercepted = this.#intercept(event);
    if (!isIntercepted) this.#stepCore(this.#forCore(event));
    this.#advanceVerification(wallMs);
    // A replica needs no program, so the program's failures must not keep it from booting.
    if (this.peek().isBackingOff && this.#epochs.takeLaterPromotion())
      this.#stepCore({ kind: "forget-failures", now, wallMs });
    this.#advanceSite();
    // The site's requests become machine input. The core may have deferred work until this event,
    // so it steps after an intercepted event even if there is no request.
    const payloads = this.#machine?.calls.outbox.splice(0) ?? [];
    if (isIntercepted || payloads.length > 0)
      this.#stepCore({ kind: "inject", payloads, now, wallMs, isMoreDue });
    return this.#effects;
  }

  get #guestBlocks(): number {
    return this.#config.volumes.find(({ id }) => id === GUEST_VOLUME)?.blocks ?? 0;
  }

  /** Adapts the events in which the recovery host differs from a host of a pair. */
  #forCore(event: HostEvent): HostEvent {
    if (event.kind === "start") return this.#withStandalonePage(event);
    if (event.kind !== "volumes-read" || this.#dr.site === "primary") return event;
    return withoutRepairable(event, this.peek(), this.#guestBlocks);
  }

  #advanceVerification(wallMs: number): void {
    const verification = this.#verification;
    if (verification === null) return;
    if (!verification.isStarted) this.#stepCore({ kind: "disk-verify", now: this.#now, wallMs });
    verification.isStarted = true;
    if (this.peek().isVerifyingDisk) return;
    this.#verification = null;
    verification.done();
  }

  /** Handles what the event means for the site. Returns true if the core must not see it. */
  #intercept(event: HostEvent): boolean {
    if (event.kind === "machine-result") this.#onResult(event);
    if (event.kind === "wan") {
      this.#onWanEvent(event);
      return true;
    }
    // Only the commands that promote a site have the field `force`.
    if (event.kind === "operator" && "force" in event.command) {
      this.#promote(event.command);
      return true;
    }
    const isSaveResult = event.kind === "blocks-saved" || event.kind === "save-failed";
    if (isSaveResult && event.token < 0) {
      this.#onSaved(event);
      return true;
    }
    return false;
  }

  /** Steps the core and passes its effects on, except announcements to a switch. */
  #stepCore(event: HostEvent): void {
    const effects = this.#core.step(event);
    this.#trackMachine();
    for (const effect of effects) {
      if (effect.kind === "machine-run") this.#machine?.calls.onEntriesSubmitted(effect.entries);
      if (effect.kind === "send-switch" && effect.frame.kind === "announce")
        this.#machine?.announcer.announce(effect, effect.frame.announcement);
      else this.#emit(this.#dr.site === "recovery" ? withSiteMetadata(effect) : effect);
    }
  }

  /** Creates a site when a machine starts to run here, and stops it when that machine is gone. */
  #trackMachine(): void {
    const { running, vmBoot } = this.peek();
    if (running && sameBoot(vmBoot, this.#machine?.vmBoot ?? null)) return;
    this.#machine?.site.stop();
    this.#machine = null;
    this.#verification = null;
    this.#pendingSave = null;
    if (!running || vmBoot === null) return;
    const calls = new MachineCalls();
    const site = new Site(this.#createPort(calls), this.#wan, vmBoot.id);
    this.#machine = { vmBoot, site, calls, announcer: new Announcer(this.#emit) };
  }

  /** Lets the site act on the new state, and tells the switches and the other site its role. */
  #advanceSite(): void {
    if (this.#machine === null) {
      this.#wan.advance(null, this.#now);
      return;
    }
    const { site, calls, announcer } = this.#machine;
    const coreState = this.peek();
    // Without its lease this host may have been replaced by its peer.
    const hasLease = coreState.mayAcceptInput(this.#now);
    calls.onDurable(coreState.completed);
    if (this.#epochs.ofSwitches !== null) site.onSwitchEpoch(this.#epochs.ofSwitches);
    if (hasLease) site.advance();
    // The site may have asked to wait for writes that are durable already.
    calls.onDurable(coreState.completed);
    announcer.setEpoch(site.record?.role === "active" ? site.record.epoch : null);
    this.#wan.advance(hasLease ? site.record : null, this.#now);
  }

  #onResult({ vmBoot, result }: EventOf<"machine-result">): void {
    const machine = this.#machine;
    if (machine === null || !sameBoot(machine.vmBoot, vmBoot)) return;
    machine.calls.onResult(result);
    for (const write of result.writes) {
      if (write.volume === GUEST_VOLUME) machine.site.onWrite(write);
    }
  }

  #onWanEvent(event: WanEvent): void {
    const link = this.#wan.onEvent(event, this.#now);
    if (link === null || event.what !== "frame") return;
    const { frame } = event;
    const isExpected = this.#machine?.site.onMessage(link, frame) ?? frame.kind === "heartbeat";
    if (!isExpected) this.#wan.close(link);
  }

  /** Passes an operator's failover or failback to the site, and reports whether it was accepted. */
  #promote(command: DrCommand): void {
    const { op } = command;
    const site = op === "dr-failover" ? "recovery" : "primary";
    let refusal: string | null = "this host is not ready to run the VM";
    if (site !== this.#dr.site) refusal = `send this command to the ${site} site`;
    else if (this.#machine !== null && this.peek().mayAcceptInput(this.#now))
      refusal = this.#machine.site.onCommand(command);
    const state = refusal === null ? "accepted" : "refused";
    this.#emit({ kind: "note", note: { what: "operator", op, state, why: refusal ?? "" } });
  }

  #onSaved(event: EventOf<"blocks-saved" | "save-failed">): void {
    if (event.token !== this.#saveToken || this.#pendingSave === null) return;
    const { isLast, done } = this.#pendingSave;
    const blocks = this.#savedBlocks;
    if (event.kind === "blocks-saved" && isLast)
      this.#emit({ kind: "note", note: { what: "dr-saved", file: event.file, blocks } });
    done(event.kind === "blocks-saved" ? null : event.code);
  }

  /**
   * The recovery host has no peer to pair with, so it starts a blank disk as standalone (`sole`).
   */
  #withStandalonePage(event: EventOf<"start">): HostEvent {
    const { page } = event.disk;
    const [id, ...ids] = event.ids;
    if (this.#dr.site === "primary" || page?.copy !== "blank" || id === undefined) return event;
    const gen = { n: 1, id, kind: "alone", by: this.#config.host } as const;
    const standalone = { ...page, gen, right: "sole", copy: "ahead" } as const;
    return { ...event, ids, disk: { ...event.disk, page: standalone } };
  }

  #createPort(calls: MachineCalls): SitePort {
    return {
      config: this.#dr,
      guestBlocks: this.#guestBlocks,
      corrupt: () => (this.peek().hasOwnDisk ? this.peek().corrupt.list(REPAIRS_AT_ONCE) : []),
      verifyDisk: (done) => {
        this.#verification = { done, isStarted: false };
      },
      now: () => this.#now,
      request: (request, done) => calls.request(request, done),
      whenDurable: (done) => calls.whenDurable(done),
      note: (note) => this.#emit({ kind: "note", note }),
      save: (part, done) => {
        this.#saveToken -= 1;
        this.#savedBlocks = (part.isFirst ? 0 : this.#savedBlocks) + part.blocks.length;
        this.#pendingSave = { isLast: part.isLast, done };
        this.#emit({ kind: "save-part", token: this.#saveToken, page: this.peek().page, part });
      },
    };
  }
}
