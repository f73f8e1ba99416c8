/**
 * Adds disaster recovery to a host core by wrapping its events and effects. The recovery site is
 * the same core without a peer.
 */

import { sameBoot, type VmBoot } from "../../identity.ts";
import type { EventOf, HostConfig, HostEffect, HostEvent } from "../../pair/contract/contract.ts";
import type { HostCore } from "../../pair/host/host.ts";
import type { Announcement } from "../../switch/frames.ts";
import type { DrCommand, DrConfig, WanEvent } from "../contract/messages.ts";
import { GUEST_VOLUME } from "../copy.ts";
import type { SitePort } from "../port.ts";
import { Site } from "../site.ts";
import { Wan } from "../wan.ts";
import { MachineCalls } from "./machine-calls.ts";

/** The state that ends when the machine stops or moves to the peer. */
interface Running {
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
  readonly #emit = (effect: HostEffect): void => void this.#out.push(effect);
  readonly #wan = new Wan(this.#emit);
  #running: Running | null = null;
  #out: HostEffect[] = [];
  #now = 0;
  /** Counts down, so that it never equals a token of the wrapped core. */
  #saveToken = 0;
  #save: { readonly blocks: number; readonly done: (error: string | null) => void } | null = null;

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
    this.#out = [];
    this.#now = now;
    const isTaken = this.#take(event);
    if (!isTaken) this.#stepCore(event.kind === "start" ? this.#startOf(event) : event);
    this.#advance();
    // The core may have deferred work until this event, so it steps even with nothing to inject.
    const payloads = this.#running?.calls.outbox.splice(0) ?? [];
    if (isTaken || payloads.length > 0)
      this.#stepCore({ kind: "inject", payloads, now, wallMs, isMoreDue });
    return this.#out;
  }

  /** Returns true for an event that the wrapped core must not see. */
  #take(event: HostEvent): boolean {
    if (event.kind === "machine-result") this.#onResult(event);
    if (event.kind === "switch-frame" && event.frame.kind === "beat")
      this.#running?.site.onSwitchEpoch(event.frame.epoch ?? 0);
    if (event.kind === "wan") this.#onWanEvent(event);
    else if (event.kind === "operator" && "force" in event.command) this.#promote(event.command);
    else if ((event.kind === "blocks-saved" || event.kind === "save-failed") && event.token < 0)
      this.#onSaved(event);
    else return false;
    return true;
  }

  #stepCore(event: HostEvent): void {
    const effects = this.#core.step(event);
    this.#followMachine();
    for (const effect of effects) {
      if (effect.kind === "machine-run") this.#running?.calls.takeRun(effect.entries);
      if (effect.kind === "send-switch" && effect.frame.kind === "announce")
        this.#running?.announcer.announce(effect, effect.frame.announcement);
      else this.#emit(effect);
    }
  }

  #followMachine(): void {
    const { running, vmBoot } = this.peek();
    if (running && sameBoot(vmBoot, this.#running?.vmBoot ?? null)) return;
    this.#running?.site.stop();
    this.#running = null;
    this.#save = null;
    if (!running || vmBoot === null) return;
    const calls = new MachineCalls();
    const site = new Site(this.#portOf(calls), this.#wan, vmBoot.id);
    this.#running = { vmBoot, site, calls, announcer: new Announcer(this.#emit) };
  }

  #advance(): void {
    if (this.#running === null) {
      this.#wan.advance(null, this.#now);
      return;
    }
    const { site, calls, announcer } = this.#running;
    const peek = this.peek();
    // Without its lease this host may have been replaced by its peer.
    const mayAct = peek.mayIntake(this.#now);
    calls.settle(peek.completed);
    if (mayAct) site.advance();
    calls.settle(peek.completed);
    announcer.setEpoch(site.record?.role === "active" ? site.record.epoch : null);
    this.#wan.advance(mayAct ? site.record : null, this.#now);
  }

  #onResult({ vmBoot, result }: EventOf<"machine-result">): void {
    const running = this.#running;
    if (running === null || !sameBoot(running.vmBoot, vmBoot)) return;
    running.calls.onResult(result);
    for (const write of result.writes) {
      if (write.volume === GUEST_VOLUME) running.site.onWrite(write);
    }
  }

  #onWanEvent(event: WanEvent): void {
    const link = this.#wan.take(event, this.#now);
    if (link === null || event.what !== "frame") return;
    const { frame } = event;
    const fits = this.#running?.site.onMessage(link, frame) ?? frame.kind === "heartbeat";
    if (!fits) this.#wan.close(link);
  }

  #promote(command: DrCommand): void {
    const { op } = command;
    const site = op === "dr-failover" ? "recovery" : "primary";
    let why: string | null = "this host is not ready to run the VM";
    if (site !== this.#dr.site) why = `send this command to the ${site} site`;
    else if (this.#running !== null && this.peek().mayIntake(this.#now))
      why = this.#running.site.onCommand(command);
    const state = why === null ? "accepted" : "refused";
    this.#emit({ kind: "note", note: { what: "operator", op, state, why: why ?? "" } });
  }

  #onSaved(event: EventOf<"blocks-saved" | "save-failed">): void {
    if (event.token !== this.#saveToken || this.#save === null) return;
    const { blocks, done } = this.#save;
    if (event.kind === "blocks-saved")
      this.#emit({ kind: "note", note: { what: "dr-saved", file: event.file, blocks } });
    done(event.kind === "blocks-saved" ? null : event.code);
  }

  /** The recovery host has no peer to pair with, so its blank disk starts as standalone. */
  #startOf(event: EventOf<"start">): HostEvent {
    const { page } = event.disk;
    const [id, ...ids] = event.ids;
    if (this.#dr.site === "primary" || page?.copy !== "blank" || id === undefined) return event;
    const gen = { n: 1, id, kind: "alone", by: this.#config.host } as const;
    const standalone = { ...page, gen, right: "sole", copy: "ahead" } as const;
    return { ...event, ids, disk: { ...event.disk, page: standalone } };
  }

  #portOf(calls: MachineCalls): SitePort {
    return {
      config: this.#dr,
      guestBlocks: this.#config.volumes.find(({ id }) => id === GUEST_VOLUME)?.blocks ?? 0,
      now: () => this.#now,
      request: (request, done) => calls.request(request, done),
      whenDurable: (done) => calls.whenDurable(done),
      note: (note) => this.#emit({ kind: "note", note }),
      save: (name, lbas, done) => {
        this.#saveToken -= 1;
        this.#save = { blocks: lbas.length, done };
        const blocks = [{ volume: GUEST_VOLUME, runs: lbas.flatMap((lba) => [lba, 1]) }];
        const { page } = this.peek();
        this.#emit({ kind: "save-blocks", token: this.#saveToken, page, blocks, name });
      },
    };
  }
}

type Send = Extract<HostEffect, { readonly kind: "send-switch" }>;

/**
 * A replica's machine runs with its guest powered off, and must attract no clients. This holds the
 * host's announcements back until the site is active, and adds the epoch to them.
 */
class Announcer {
  readonly #emit: (effect: HostEffect) => void;
  /** By switch. */
  readonly #latest = new Map<string, readonly [Send, Announcement]>();
  #epoch: number | null = null;

  constructor(emit: (effect: HostEffect) => void) {
    this.#emit = emit;
  }

  announce(send: Send, announcement: Announcement): void {
    this.#latest.set(send.switch, [send, announcement]);
    const epoch = this.#epoch;
    if (epoch === null) return;
    this.#emit({ ...send, frame: { kind: "announce", announcement: { ...announcement, epoch } } });
  }

  /** @param epoch null while the site is not active */
  setEpoch(epoch: number | null): void {
    if (epoch === this.#epoch) return;
    this.#epoch = epoch;
    for (const [send, announcement] of this.#latest.values()) {
      const { vm, vmBoot } = announcement;
      if (epoch !== null) this.announce(send, announcement);
      else this.#emit({ ...send, frame: { kind: "withdraw", vm, vmBoot, isLost: false } });
    }
  }
}
