/**
 * One boot of a VM on a pool host, from the grant of its fencing token until it stops. The instance
 * reads the VM's disk from the shared storage, starts the VM, feeds it client input, and releases
 * each output once the writes before it are durable. `PoolHost` forwards the VM's events to it and
 * calls `advance` after each step.
 */

import { type HostId, type RandomId, type SwitchId, sameBoot, type VmId } from "../identity.ts";
import type { MachineResult } from "../machine/entry.ts";
import type { HostView } from "../machine/host-view.ts";
import type { FromSwitch } from "../switch/frames.ts";
import type { Instant, Milliseconds } from "../units.ts";
import type { VmHost } from "../vm/host.ts";
import { appendEntries, nextInput, runEntries } from "../vm/input.ts";
import type { Lan } from "../vm/lan.ts";
import { acknowledge, releaseOutputs } from "../vm/output.ts";
import { announceIfDue, announceTo, noteEnded, onSwitchFrame, withdraw } from "../vm/sessions.ts";
import { Vm } from "../vm/state.ts";
import type { WallClock } from "../vm/wall.ts";
import { type MachineEvent, type PoolEffect, type PoolNote, STORAGE } from "./contract.ts";
import type { Done, Token } from "./messages.ts";
import { RemoteDisk } from "./remote-disk.ts";

/** What a host shares with its instances. */
export interface HostContext {
  readonly host: HostId;
  readonly bootDelay: Milliseconds;
  readonly lan: Lan;
  readonly wall: WallClock;
  readonly effects: PoolEffect[];
  readonly drawId: () => RandomId;
  now: Instant;
}

export interface InstanceView extends HostView {
  readonly hasPendingWrites: boolean;
  readonly wasEmpty: boolean;
  readonly lastEntry: number;
}

export class Instance {
  /**
   * It also identifies the boot to the network switch, which sends clients to the host with the
   * highest token.
   */
  readonly token: Token;
  readonly disk: RemoteDisk;
  hasTrapped = false;
  /** The disk had never been written before this boot. */
  wasEmpty = false;
  readonly #context: HostContext;
  readonly #host: VmHost;
  /** Null until the machine is ready. */
  #vm: Vm | null = null;

  constructor(vm: VmId, token: Token, context: HostContext) {
    this.token = token;
    this.#context = context;
    this.#host = vmHostOf(vm, token, context);
    this.#note({ what: "claim", state: "granted", gen: token.id });
    this.#note({ what: "vm", state: "booting", boot: token.id, why: `token ${token.n}` });
    this.disk = new RemoteDisk(vm, token, (message) => {
      context.effects.push({ kind: "send", peer: STORAGE, message });
    });
  }

  storageReplied(done: Done): void {
    const blocks = this.disk.complete(done);
    for (const answer of this.disk.answers.splice(0))
      this.#context.effects.push({ ...answer, vm: done.vm });
    if (blocks === null) return;
    this.wasEmpty = done.isEmpty === true;
    const delay = this.#context.bootDelay;
    this.#host.out.push({ kind: "machine-start", vmBoot: this.token, blocks, delay });
  }

  machineReplied(event: MachineEvent): void {
    if (!sameBoot(event.vmBoot, this.token)) return;
    if (event.kind === "machine-ready") {
      this.#vm = new Vm(this.#host, this.token);
      this.#note({ what: "vm", state: "ready", boot: this.token.id, why: "booted" });
    } else if (event.kind === "guest-read") {
      this.disk.read(event.request);
    } else if (event.kind === "inject") {
      this.#vm?.injected.push(...event.payloads);
    } else if (this.#vm !== null) {
      this.#onResult(this.#vm, event.result);
    }
  }

  /** @param leaseUntil null while the host may not serve */
  view(leaseUntil: Instant | null): InstanceView {
    return {
      running: this.#vm !== null,
      vmBoot: this.token,
      servingGen: this.#host.page.gen,
      completed: this.disk.completed,
      hasPendingWrites: this.disk.hasPendingWrites(),
      wasEmpty: this.wasEmpty,
      lastEntry: this.#vm?.last ?? 0,
      leaseUntil,
      mayAcceptInput: (now) => leaseUntil !== null && now < leaseUntil,
    };
  }

  switchConnected(id: SwitchId): void {
    if (this.#vm?.isAnnounced === true) announceTo(this.#host, this.#vm, id);
  }

  switchFrame(id: SwitchId, frame: FromSwitch): void {
    onSwitchFrame(this.#host, this.#vm, id, frame);
  }

  /** Releases output whose writes are durable, and runs the next batch of input. */
  advance(): void {
    const host = this.#host;
    const vm = this.#vm;
    if (vm === null) return;
    announceIfDue(host, vm);
    releaseOutputs(host, vm, this.disk.flushed(), vm.exec);
    // Input waits while the disk is busy and then shares one flush. This also bounds the queue.
    if (vm.isBusy || this.disk.hasPendingWrites()) return;
    const input = nextInput(host, vm);
    if (input.length > 0) runEntries(host, vm, appendEntries(host, vm, input));
  }

  /** Reports that the host has stopped calling `advance`. */
  suspend(why: string, stalledMs: Milliseconds): void {
    this.#note({ what: "vm", state: "suspended", boot: this.token.id, why, stalledMs });
  }

  resume(): void {
    this.#note({ what: "vm", state: "resumed", boot: this.token.id, why: "the storage is back" });
  }

  stop(why: string, stalledMs: Milliseconds): void {
    this.#host.out.push({ kind: "machine-stop" });
    if (this.#vm !== null) withdraw(this.#host, this.#vm, false);
    this.#note({ what: "vm", state: "stopped", boot: this.token.id, why, stalledMs });
  }

  #onResult(vm: Vm, result: MachineResult): void {
    vm.isBusy = false;
    vm.isStarting = result.isStarting === true;
    vm.exec = result.exec;
    vm.timerAt = result.timerAt;
    vm.held.push(...result.outputs);
    for (const { session, position } of result.receives) vm.received.set(session, position);
    acknowledge(this.#host, vm, result.receives);
    noteEnded(vm, result.ended);
    this.disk.write(result.writes);
    if (result.bootLine !== undefined)
      this.#note({ what: "console", boot: this.token.id, line: result.bootLine });
    if (result.trap === null) return;
    this.hasTrapped = true;
    this.#note({ what: "vm", state: "trapped", boot: this.token.id, why: result.trap.why });
    this.#note({ what: "alert", code: "guest-trapped", detail: result.trap.why });
  }

  #note(note: PoolNote): void {
    this.#context.effects.push({ kind: "note", note: { ...note, vm: this.#host.config.vm } });
  }
}

/** Adapts a pool host to the code for client sessions, which it shares with the pair (../vm). */
function vmHostOf(vm: VmId, token: Token, context: HostContext): VmHost {
  const { host, lan, wall, effects, drawId } = context;
  return {
    config: { vm, host },
    page: { gen: { ...token, kind: "alone", by: host }, history: [] },
    lan,
    wall,
    // A boot uses two random ids, for the guest's seed.
    ids: [drawId(), drawId()],
    get now() {
      return context.now;
    },
    out: {
      push(effect) {
        if (effect.kind === "note") effects.push({ kind: "note", note: { ...effect.note, vm } });
        else if (effect.kind === "send-switch" || effect.kind === "mark") effects.push(effect);
        else if (effect.kind !== "need-ids") effects.push({ vm, ...effect });
      },
    },
  };
}
