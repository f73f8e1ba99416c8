/**
 * The state machine of a pool host. It sends heartbeats to its peers and the shared storage, claims
 * stopped VMs, and runs those that the storage grants it. If it loses its storage lease or the
 * largest partition, it fences itself: it stops its VMs before other hosts restart them.
 *
 * A driver calls `step` for each event and performs the returned effects (contract.ts). Rule
 * numbers refer to docs/internals/protocol.
 */
import type { HostId, RandomId, SwitchId, VmId } from "../identity.ts";
import type { FromSwitch } from "../switch/frames.ts";
import type { Instant, Milliseconds } from "../units.ts";
import { Lan } from "../vm/lan.ts";
import { WallClock } from "../vm/wall.ts";
import {
  type Clocks,
  type MemberState,
  type PoolConfig,
  type PoolCore,
  type PoolEffect,
  type PoolEvent,
  type PoolNote,
  STORAGE,
} from "./contract.ts";
import { GuestFailures } from "./guest-failures.ts";
import { type HostContext, Instance, type InstanceView } from "./instance.ts";
import { Membership } from "./membership.ts";
import { type Claim, type PoolMessage, type PoolState, sameToken } from "./messages.ts";
import { Restarts } from "./restarts.ts";
import { type PoolTiming, poolTiming } from "./timing.ts";

export class PoolHost implements PoolCore {
  readonly #peers: readonly HostId[];
  readonly #timing: PoolTiming;
  readonly #context: HostContext;
  readonly #membership: Membership;
  readonly #restarts: Restarts;
  readonly #failures: GuestFailures;
  readonly #instances = new Map<VmId, Instance>();
  /** The claim that awaits its grant. */
  #claim: Claim | null = null;
  #state: MemberState = "starting";
  /** While suspended: the members before the storage fell silent, and when to stop waiting. */
  #outage: { readonly members: readonly HostId[]; readonly until: Instant } | null = null;
  #nextHeartbeat: Instant = Number.NEGATIVE_INFINITY;
  #sinceLastStep: Milliseconds = 0;

  /** @param drawId random in a real process, seeded in the simulator */
  constructor(host: HostId, config: PoolConfig, drawId: () => RandomId) {
    const { bootDelay } = config;
    this.#peers = config.hosts.map((peer) => peer.host).filter((peer) => peer !== host);
    this.#timing = poolTiming(config.timeout);
    this.#context = {
      host,
      bootDelay,
      drawId,
      lan: new Lan(),
      wall: new WallClock(),
      effects: [],
      now: 0,
    };
    this.#membership = new Membership(host, this.#timing);
    this.#failures = new GuestFailures(this.#timing.guestBackOff);
    this.#restarts = new Restarts(host, config, (note) => this.#note(note));
  }

  step(event: PoolEvent, { now, wallMs }: Clocks): readonly PoolEffect[] {
    this.#sinceLastStep = now - this.#context.now;
    this.#context.now = now;
    this.#context.wall.read(wallMs, now);
    // This comes first, so that a host that wakes from a pause acts on nothing that has queued up.
    this.#fenceIfDue();
    this.#handle(event);
    for (const [vm, instance] of this.#instances) {
      if (instance.hasTrapped) this.#backOff(vm);
      else if (this.#outage === null) instance.advance();
    }
    if (now >= this.#nextHeartbeat) this.#sendHeartbeats();
    return this.#context.effects.splice(0);
  }

  /** Undefined unless the VM is granted to this host. Its route ends with the lease (rule HA10). */
  viewOf(vm: VmId): InstanceView | undefined {
    const leaseUntil = this.#state === "member" ? this.#membership.leaseUntil : null;
    return this.#instances.get(vm)?.view(leaseUntil);
  }

  #handle(event: PoolEvent): void {
    if (event.kind === "message") {
      this.#onMessage(event.peer, event.message);
    } else if (event.kind === "switch-frame") {
      this.#onSwitchFrame(event.switch, event.frame);
    } else if ("vmBoot" in event) {
      this.#instances.get(event.vm)?.machineReplied(event);
    } else if (event.kind === "switch-up") {
      this.#context.lan.connected(event.switch, event.conn);
      for (const instance of this.#instances.values()) instance.switchConnected(event.switch);
    } else if (event.kind === "connected" && event.peer === STORAGE) {
      this.#sendHeartbeats();
      for (const { disk } of this.#instances.values()) disk.retry();
    }
  }

  #onMessage(peer: string, message: PoolMessage): void {
    if (message.kind === "heartbeat")
      this.#membership.heartbeatFrom(peer, message.isStorageReachable, this.#context.now);
    else if (peer !== STORAGE) return;
    else if (message.kind === "done") this.#instances.get(message.vm)?.storageReplied(message);
    else if (message.kind === "state") this.#onState(message);
  }

  #onSwitchFrame(id: SwitchId, frame: FromSwitch): void {
    const { lan, effects } = this.#context;
    const conn = lan.switches.get(id);
    if (frame.kind !== "beat") this.#instances.get(frame.vm)?.switchFrame(id, frame);
    else if (conn !== undefined) {
      effects.push({
        kind: "send-switch",
        switch: id,
        conn,
        frame: { kind: "beat-ok", vm: frame.vm },
      });
    }
  }

  /** Handles the storage's reply to a heartbeat, which lists the live hosts and each VM's owner. */
  #onState(state: PoolState): void {
    const { now, drawId } = this.#context;
    this.#membership.update(state, now);
    for (const [vm, { token }] of this.#instances) {
      const current = state.vms.find((listed) => listed.vm === vm)?.token ?? null;
      if (!sameToken(token, current)) this.#stop(vm, "its token was revoked");
    }
    if (this.#membership.fenceReason(now) !== null) return;
    if (this.#state !== "member") this.#join();
    this.#resolveClaim(state);
    const vm = this.#restarts.nextClaim(state, this.#membership.members, now);
    if (vm === null || this.#claim !== null) return;
    this.#claim = { vm, id: drawId(), isGranted: false };
    this.#note({ what: "claim", state: "sent", vm, gen: this.#claim.id });
    this.#sendHeartbeats();
  }

  /** Ends the pending claim once the VM has an owner, and boots the VM if this claim won. */
  #resolveClaim({ vms }: PoolState): void {
    const claim = this.#claim;
    const listed = vms.find(({ vm }) => vm === claim?.vm);
    if (claim === null || listed?.owner === null) return;
    this.#claim = null;
    if (listed?.token?.id !== claim.id) return;
    this.#instances.set(claim.vm, new Instance(claim.vm, listed.token, this.#context));
  }

  #fenceIfDue(): void {
    if (this.#state === "starting" || this.#state === "fenced") return;
    const why = this.#membership.fenceReason(this.#context.now);
    if (why === null) return;
    this.#claim = null;
    this.#restarts.reset();
    if (this.#suspendIfStorageIsDown()) return;
    for (const vm of this.#instances.keys()) this.#stop(vm, `fenced: ${why}`);
    this.#outage = null;
    this.#setState("fenced", why);
  }

  /**
   * Suspends the VMs while no member reaches the storage, since no host could restart them
   * (rule HA8). Returns whether the host keeps waiting instead of fencing itself.
   */
  #suspendIfStorageIsDown(): boolean {
    const { now } = this.#context;
    const members = this.#outage?.members ?? this.#membership.members;
    if (!this.#membership.isStorageLostBy(members, now)) return now < (this.#outage?.until ?? now);
    if (this.#outage === null) {
      const why = "no host reaches the storage";
      for (const instance of this.#instances.values()) instance.suspend(why, this.#stalledMs());
      this.#setState("suspended", why);
    }
    // Hosts regain the storage a few heartbeats apart.
    this.#outage = { members, until: now + this.#timing.timeout };
    return true;
  }

  /** The storage has just confirmed the tokens of all remaining instances. */
  #join(): void {
    for (const instance of this.#instances.values()) instance.resume();
    this.#outage = null;
    this.#setState("member", "in the largest partition");
  }

  #stalledMs(): Milliseconds {
    return Math.floor(this.#sinceLastStep);
  }

  /** Leaves a VM whose guest has failed to the other hosts (rule HA11). */
  #backOff(vm: VmId): void {
    this.#stop(vm, "the guest trapped", 0);
    if (!this.#failures.add(vm, this.#context.now)) return;
    const detail = "the VM keeps failing: it stays down here until this host restarts";
    this.#note({ what: "alert", code: "vm-left-down", detail, vm });
  }

  #stop(vm: VmId, why: string, stalledMs = this.#stalledMs()): void {
    this.#instances.get(vm)?.stop(why, stalledMs);
    this.#instances.delete(vm);
    // A heartbeat without the claim releases the lease, so the restart need not wait for it.
    this.#nextHeartbeat = this.#context.now;
  }

  #sendHeartbeats(): void {
    const { now, effects } = this.#context;
    this.#nextHeartbeat = now + this.#timing.heartbeat;
    const claims = [...this.#instances].map(([vm, { token }]) => ({
      vm,
      id: token.id,
      isGranted: true,
    }));
    if (this.#claim !== null) claims.push(this.#claim);
    const hasLease = this.#membership.hasLease(now);
    const peers = this.#membership.peers(now);
    const message = { kind: "storage-heartbeat", sentAt: now, hasLease, peers, claims } as const;
    const barred = this.#failures.barred(now);
    const withBars = barred.length === 0 ? message : { ...message, barred };
    effects.push({ kind: "send", peer: STORAGE, message: withBars });
    const isStorageReachable = this.#membership.isStorageReachable(now);
    for (const peer of this.#peers)
      effects.push({ kind: "send", peer, message: { kind: "heartbeat", isStorageReachable } });
  }

  #setState(derived: MemberState, why: string): void {
    this.#state = derived;
    this.#note({ what: "state", derived, why });
  }

  #note(note: PoolNote & { readonly vm?: VmId }): void {
    this.#context.effects.push({ kind: "note", note });
  }
}
