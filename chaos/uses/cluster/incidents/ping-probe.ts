/**
 * Measures for how long a guest does not reply at one site. Its ping takes the clients' path
 * through a switch. It is slow while all is well, because each ping wakes every process on that
 * path.
 */

import type { Duplex } from "node:stream";
import type { GuestPing } from "../../../../harness/rig/client.ts";
import { BACK_OFF, type Pace, QUICK_FOR_MS } from "./pace.ts";

type Session = Awaited<ReturnType<GuestPing["open"]>>;

/** Enough to keep the rate on a long link, without piling requests on a VM that hangs. */
const PENDING_MESSAGES_MAX = 16;

export interface PingReply {
  /** When the next reply is due. A failure within that time goes unnoticed until then. */
  readonly periodMs: number;
  /** For how long the VM may have served before this reply, after it had refused a ping. */
  readonly lateMs: number;
  readonly latencyMs: number;
}

export interface PingOptions {
  readonly open: GuestPing["open"];
  readonly dial: () => Duplex;
  readonly paceOf: (cost: Session["cost"]) => Pace;
  /** While the switch is down, the probe does not redial it. */
  readonly isSwitchUp: () => boolean;
  readonly onReply: (reply: PingReply) => void;
  /** A new session has failed while the old one replied, so the outage began at an unknown time. */
  readonly onLateFailure: () => void;
}

export class PingProbe {
  /**
   * A repeated ping got a prompt reply. A first or a late one proves less, since a guest that
   * ignores an empty connection still closes it at its exit or its idle timeout.
   */
  answersPings = false;
  /** That of the last session. */
  needsLogin = false;
  readonly #options: PingOptions;
  readonly #connections = new Set<Duplex>();
  #current: { readonly session: Session; readonly renewAt: number; pending: number } | null = null;
  /** The newest attempt at a session, and for how long the current one has replied beside it. */
  #opening: { overtakenMs: number } | null = null;
  #cost: Session["cost"] = "connection";
  #timer: NodeJS.Timeout | undefined;
  #periodMs = 0;
  #recentLatenciesMs: readonly number[] = [0];
  #repliedAt = performance.now();
  #openedAt = 0;
  #failedAt: number | null = null;
  #quickUntil = 0;
  /** The probe starts beside a guest that serves, so then a refusal does not show an outage. */
  #wasRefusedAtOnce = false;
  #isStopped = false;

  constructor(options: PingOptions) {
    this.#options = options;
    void this.#tick();
  }

  /** The guest is not known to answer pings, and treats them as it did while it served. */
  isIgnored(): boolean {
    if (this.answersPings) return false;
    if (this.#wasRefusedAtOnce) return this.#options.isSwitchUp();
    const isWaiting =
      this.#failedAt === null || performance.now() - this.#openedAt > this.#periodMs;
    const isUnderWay = this.#opening !== null || (this.#current?.pending ?? 0) > 0;
    return isUnderWay && isWaiting;
  }

  /** Changes to the quick pace. Resolves when the first ping at that pace has ended. */
  async quicken(): Promise<void> {
    const now = performance.now();
    const wasQuick = now < this.#quickUntil;
    this.#quickUntil = now + QUICK_FOR_MS;
    if (!wasQuick) await this.#tick();
  }

  /** As `quicken`, for trouble that may last for hours. */
  quickenIfCheap(): void {
    if (this.#cost === "message") void this.quicken();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#dropSession();
    for (const connection of this.#connections) connection.destroy();
  }

  async #tick(): Promise<void> {
    if (this.#isStopped) return;
    const now = performance.now();
    const pace = this.#options.paceOf(this.#cost);
    this.#periodMs = this.#periodAt(now, pace);
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.#tick(), this.#periodMs);
    if (!this.#options.isSwitchUp()) {
      this.#dropSession();
      this.#failedAt = now;
      return;
    }
    if (this.#current !== null && (this.#opening?.overtakenMs ?? 0) > pace.patienceMs) {
      this.#options.onLateFailure();
      this.#dropSession();
    }
    // No ping times out, since MySQL would hold that against the clients. In case only one
    // connection is stuck, another is tried each time that the silence has doubled.
    const silentMs = now - this.#repliedAt;
    const isStuck = silentMs > pace.slowMs + pace.patienceMs && now - this.#openedAt > silentMs / 2;
    const isDue = this.#opening === null && now >= (this.#current?.renewAt ?? 0);
    if (isStuck || isDue) void this.#open(!isStuck && this.#current !== null);
    await this.#ping();
  }

  #periodAt(now: number, { quickMs, slowMs }: Pace): number {
    if (now < this.#quickUntil) return quickMs;
    if (this.#current !== null) return Math.max(slowMs, 2 * this.#usualLatencyMs());
    return Math.min(slowMs, Math.max(quickMs, Math.round(BACK_OFF * (now - this.#repliedAt))));
  }

  /** 0 for messages, which overlap, so that their latency does not space the replies. */
  #usualLatencyMs(): number {
    return this.#cost === "message" ? 0 : Math.round(Math.min(...this.#recentLatenciesMs));
  }

  async #open(isRenewal: boolean): Promise<void> {
    const opening = { overtakenMs: 0 };
    const sentAt = performance.now();
    const isFirst = this.#openedAt === 0;
    this.#opening = opening;
    this.#openedAt = sentAt;
    const session = await this.#options.open(() => this.#dial()).catch(() => null);
    const isNewest = this.#opening === opening;
    if (isNewest) this.#opening = null;
    if (session === null) {
      const { patienceMs } = this.#options.paceOf(this.#cost);
      if (isFirst) this.#wasRefusedAtOnce = performance.now() - sentAt < patienceMs;
      if (isNewest && isRenewal && this.#current !== null) this.#options.onLateFailure();
      if (isNewest) this.#fail();
      return;
    }
    const { renewFactor } = this.#options.paceOf(session.cost);
    const renewAt = performance.now() + renewFactor * (session.renewMs ?? Infinity);
    this.#dropSession();
    this.#current = { session, renewAt, pending: 0 };
    this.#opening = null;
    this.#cost = session.cost;
    this.needsLogin = session.needsLogin === true;
    this.#takeReply(sentAt);
  }

  async #ping(): Promise<void> {
    const current = this.#current;
    const pendingMax = this.#cost === "message" ? PENDING_MESSAGES_MAX : 1;
    if (current === null || current.pending >= pendingMax) return;
    const sentAt = performance.now();
    current.pending += 1;
    const isOk = await current.session.ping().then(
      () => true,
      () => false,
    );
    current.pending -= 1;
    if (current !== this.#current) return;
    this.answersPings ||=
      isOk && performance.now() - sentAt < this.#options.paceOf(this.#cost).patienceMs;
    if (isOk) this.#takeReply(sentAt);
    else this.#fail();
  }

  #takeReply(sentAt: number): void {
    const now = performance.now();
    const latencyMs = now - sentAt;
    // A ping that took longer than a period was waiting for the VM.
    const servedAt = Math.min(now, sentAt + this.#periodMs);
    const lateMs = Math.max(0, Math.ceil(servedAt - (this.#failedAt ?? servedAt)));
    if (this.#opening !== null)
      this.#opening.overtakenMs += Math.min(now - this.#repliedAt, this.#periodMs);
    this.#repliedAt = now;
    this.#failedAt = null;
    this.#recentLatenciesMs = [...this.#recentLatenciesMs.slice(-2), latencyMs];
    this.#options.onReply({ periodMs: this.#periodMs + this.#usualLatencyMs(), lateMs, latencyMs });
  }

  #fail(): void {
    const hadSession = this.#current !== null;
    this.#failedAt = performance.now();
    this.#dropSession();
    if (hadSession) void this.quicken();
  }

  #dropSession(): void {
    this.#current?.session.close?.();
    this.#current = null;
  }

  #dial(): Duplex {
    const connection = this.#options.dial();
    this.#connections.add(connection);
    return connection.on("close", () => this.#connections.delete(connection));
  }
}
