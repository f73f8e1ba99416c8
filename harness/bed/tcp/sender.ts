/**
 * The sending side of one direction of a TCP connection, as Linux runs it by default: SACK, RACK
 * and tail loss probes (RFC 8985), delayed acknowledgements and CUBIC. It computes when each message
 * would leave on a lossy path. Times are in milliseconds.
 *
 * Acknowledgements are never lost, since the next one repeats what a lost one said.
 */
import { INITIAL_WINDOW, SEGMENT_BYTES } from "../../record/tcp.ts";
import { RTO_MIN_MS } from "../../rig/rig.ts";

export interface Path {
  /** One way, in this direction. */
  readonly delayMs: number;
  readonly lossPercent: number;
}

export interface Wire {
  out(): Path;
  back(): Path;
  /** Uniform from 0 up to 1. */
  random(): number;
  /** A segment left that will arrive. It acknowledges what this side has received. */
  onSegment(at: number): void;
}

interface Segment {
  /** The stream offset after its last byte. */
  readonly end: number;
  /** `dropped` becomes `missed` when the sender finds out, and is then sent again. */
  state: "passed" | "acked" | "dropped" | "missed";
  sentAt: number;
  /** Counts transmissions, since those of one message share their time. */
  order: number;
  ackAt: number;
}

/** A send buffer holds up to 4 MiB. */
const WINDOW_MAX = 2 ** 22 / SEGMENT_BYTES;
const DELAYED_ACK_MS = 40;
/** Linux adds 2 ms to its short timers, which then fire up to two ticks of 4 ms late. */
const TIMER_SLACK_MS = 2 + 4;
/** With this many segments acknowledged beyond a gap, reordering is ruled out. */
const DUPLICATE_ACKS = 3;
/** CUBIC's factor after a loss, and its growth in segments a round trip while windows are small. */
const CUBIC = { decrease: 0.7, increase: 0.53 } as const;

export class Sender {
  readonly #wire: Wire;
  readonly #messages: { readonly end: number; readonly release: (at: number) => void }[] = [];
  /** From the first segment that is not acknowledged. */
  readonly #segments: Segment[] = [];
  #written = 0;
  #sent = 0;
  #transmissions = 0;
  /** The latest transmission that was acknowledged. Earlier ones that were not are suspect. */
  #latestAcked = 0;
  /** Received in order, with the acknowledgement still delayed. */
  #unackedBytes = 0;
  #window: number = INITIAL_WINDOW;
  #slowStartBelow = Infinity;
  /** The most segments in flight since the flight was last empty. */
  #peak = 0;
  /** Recovery lasts until this offset is acknowledged. */
  #recoverTo: number | null = null;
  #timeouts = 0;
  #lastSentAt = -Infinity;
  #timer: { readonly at: number; readonly kind: "reorder" | "probe" | "timeout" } | null = null;

  constructor(wire: Wire) {
    this.#wire = wire;
  }

  get isHolding(): boolean {
    return this.#messages.length > 0;
  }

  /** @param release called in order, once all bytes up to the message's end are on their way */
  write(now: number, bytes: number, release: (at: number) => void): void {
    if (now - this.#lastSentAt > this.#timeoutMs() && this.#segments.length === 0)
      this.#window = Math.min(this.#window, INITIAL_WINDOW);
    this.#written += Math.max(1, bytes);
    this.#messages.push({ end: this.#written, release });
    if (this.#transmit(now) && this.#isOpen()) this.#arm(now);
  }

  /** Releases everything at once. The sender must not be used afterwards. */
  flush(now: number): void {
    for (const { release } of this.#messages.splice(0)) release(now);
  }

  /** The other side sent a segment at this time. */
  acknowledgeWith(at: number): void {
    const out = this.#wire.out().delayMs;
    const back = this.#wire.back().delayMs;
    for (const segment of this.#segments) {
      if (segment.state !== "passed" || segment.sentAt + out > at) continue;
      segment.ackAt = Math.min(segment.ackAt, at + back);
      this.#unackedBytes = 0;
    }
  }

  /** The time of the next acknowledgement or timer. */
  nextAt(): number {
    const first = this.#timer?.at ?? Infinity;
    return this.#segments.reduce((at, { ackAt }) => Math.min(at, ackAt), first);
  }

  /** @param now from `nextAt` */
  step(now: number): void {
    const acked = this.#segments.filter(({ ackAt }) => ackAt <= now);
    if (acked.length > 0) this.#onAck(now, acked);
    else if (this.#timer?.kind === "probe") this.#probe(now);
    else if (this.#timer?.kind === "timeout") this.#onTimeout(now);
    else this.#recover(now, true);
  }

  #roundTripMs(): number {
    return this.#wire.out().delayMs + this.#wire.back().delayMs;
  }

  #timeoutMs(): number {
    return (this.#roundTripMs() + RTO_MIN_MS) * 2 ** this.#timeouts;
  }

  #count(...states: readonly Segment["state"][]): number {
    return this.#segments.reduce((sum, { state }) => sum + Number(states.includes(state)), 0);
  }

  /** The sender knows of no gap. */
  #isOpen(): boolean {
    return this.#recoverTo === null && this.#count("acked") === 0;
  }

  /** Sends what the window allows, and at least `least` segments. Missed ones go first. */
  #transmit(now: number, least = 0): boolean {
    const inFlight = this.#count("passed", "dropped");
    const room = Math.max(least, Math.floor(Math.min(WINDOW_MAX, this.#window)) - inFlight);
    const sending = this.#segments.filter(({ state }) => state === "missed").slice(0, room);
    for (const segment of sending) this.#send(now, segment, Infinity);
    let count = sending.length;
    for (; count < room && this.#sent < this.#written; count += 1) {
      const bytes = Math.min(SEGMENT_BYTES, this.#written - this.#sent);
      this.#sent += bytes;
      const segment: Segment = { end: this.#sent, state: "missed", sentAt: 0, order: 0, ackAt: 0 };
      this.#segments.push(segment);
      this.#send(now, segment, bytes);
    }
    this.#peak = Math.max(inFlight === 0 ? 0 : this.#peak, inFlight + count);
    if (this.#timer === null && count > 0) this.#arm(now);
    return count > 0;
  }

  /** @param bytes Infinity for a segment that fills a gap, which is acknowledged at once */
  #send(now: number, segment: Segment, bytes: number): void {
    const isDropped = 100 * this.#wire.random() < this.#wire.out().lossPercent;
    const ackAt = now + this.#roundTripMs();
    this.#transmissions += 1;
    this.#lastSentAt = now;
    segment.state = isDropped ? "dropped" : "passed";
    segment.sentAt = now;
    segment.order = this.#transmissions;
    segment.ackAt = isDropped ? Infinity : ackAt + DELAYED_ACK_MS;
    if (isDropped) return;
    const gap = this.#segments.findIndex(({ state }) => state === "dropped" || state === "missed");
    this.#unackedBytes += bytes;
    if (gap >= 0 || this.#unackedBytes > SEGMENT_BYTES) {
      this.#unackedBytes = 0;
      for (const it of this.#segments)
        if (it.state === "passed") it.ackAt = Math.min(it.ackAt, ackAt);
    }
    this.#wire.onSegment(now);
    const inOrder = gap < 0 ? this.#sent : (this.#segments[gap - 1]?.end ?? 0);
    while ((this.#messages[0]?.end ?? Infinity) <= inOrder) this.#messages.shift()?.release(now);
  }

  #onAck(now: number, acked: readonly Segment[]): void {
    for (const segment of acked) {
      segment.state = "acked";
      segment.ackAt = Infinity;
      this.#latestAcked = Math.max(this.#latestAcked, segment.order);
    }
    const hasAdvanced = this.#segments[0]?.state === "acked";
    if (hasAdvanced && (this.#recoverTo === null || this.#timeouts > 0)) this.#grow(acked.length);
    while (this.#segments[0]?.state === "acked") {
      if ((this.#segments.shift()?.end ?? 0) >= (this.#recoverTo ?? 0)) this.#recoverTo = null;
      this.#timeouts = 0;
    }
    if (this.#segments.length === 0) this.#unackedBytes = 0;
    this.#recover(now, hasAdvanced);
  }

  /** A window that the application does not fill does not grow. */
  #grow(acked: number): void {
    if (this.#window < this.#slowStartBelow) {
      if (this.#window < 2 * this.#peak)
        this.#window = Math.min(this.#window + acked, this.#slowStartBelow);
    } else if (this.#peak >= Math.floor(this.#window))
      this.#window += (acked * CUBIC.increase) / this.#window;
  }

  /** RACK: a segment is lost if a later one was acknowledged and reordering cannot explain that. */
  #recover(now: number, isRearmed: boolean): void {
    const rtt = this.#roundTripMs();
    const isCertain = this.#recoverTo !== null || this.#count("acked") >= DUPLICATE_ACKS;
    const dueAt = ({ sentAt }: Segment): number => sentAt + rtt + (isCertain ? 0 : rtt / 4);
    const suspects = this.#segments.filter(
      ({ state, order }) => state === "dropped" && order < this.#latestAcked,
    );
    const missed = suspects.filter((segment) => dueAt(segment) <= now);
    for (const segment of missed) segment.state = "missed";
    const isFirst = missed.length > 0 && this.#recoverTo === null;
    if (isFirst) this.#reduce();
    const hasSent = this.#transmit(now, isFirst ? 1 : 0);
    const waiting = suspects.find((segment) => !missed.includes(segment));
    if (waiting !== undefined)
      this.#timer = { at: dueAt(waiting) + TIMER_SLACK_MS, kind: "reorder" };
    else if (isRearmed || hasSent || this.#timer?.kind === "reorder") this.#arm(now);
  }

  #reduce(): void {
    if (this.#recoverTo === null)
      this.#slowStartBelow = Math.max(2, Math.floor(Math.floor(this.#window) * CUBIC.decrease));
    this.#window = this.#slowStartBelow;
    this.#recoverTo = this.#sent;
  }

  /** The acknowledgement of a lone segment may be delayed, so its probe waits as a timeout would. */
  #arm(now: number): void {
    const { length } = this.#segments;
    const isProbe = length > 1 && this.#isOpen();
    const probeMs = isProbe ? 2 * this.#roundTripMs() + TIMER_SLACK_MS : Infinity;
    const at = now + Math.min(probeMs, this.#timeoutMs());
    this.#timer = length === 0 ? null : { at, kind: this.#isOpen() ? "probe" : "timeout" };
  }

  /** Sends new data, or else the last segment again, to draw an acknowledgement. */
  #probe(now: number): void {
    const last = this.#segments.at(-1);
    this.#timer = { at: now + this.#timeoutMs(), kind: "timeout" };
    if (this.#transmit(now, 1) || last === undefined) return;
    if (last.state === "dropped") {
      this.#reduce();
      this.#send(now, last, Infinity);
    } else last.ackAt = Math.min(last.ackAt, now + this.#roundTripMs());
  }

  #onTimeout(now: number): void {
    for (const segment of this.#segments) if (segment.state === "dropped") segment.state = "missed";
    this.#reduce();
    this.#window = 1;
    this.#timeouts += 1;
    this.#timer = { at: now + this.#timeoutMs(), kind: "timeout" };
    this.#transmit(now, 1);
  }
}
