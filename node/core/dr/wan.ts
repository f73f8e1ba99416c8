/**
 * A host's connections to the other site. It numbers frames, exchanges heartbeats that carry each
 * site's record (its role and latest promotion), and closes connections that are silent or out of
 * order. host/dr-host.ts passes connection events to `onEvent` and calls `advance` at every step.
 *
 * A connection carries at most one replication session, and closing it is the only way to end that
 * session. No frame of an old session can therefore reach a new one.
 */
import type { Instant, Milliseconds } from "../units.ts";
import type { SiteRecord, WanEffect, WanEvent, WanMessage } from "./contract/messages.ts";

/** A connection counts as live for three of these periods after its last frame. */
const HEARTBEAT_MS = 200;
/** A connection that is silent for this long is closed, which frees whatever is queued on it. */
export const WAN_TIMEOUT_MS: Milliseconds = 2_000;

export interface WanLink {
  readonly conn: number;
  /** The other site's record, from its latest heartbeat. */
  peer: SiteRecord | null;
  lastFrameAt: Instant;
  /** Frames sent and received so far. */
  sent: number;
  received: number;
}

export class Wan {
  readonly links = new Map<number, WanLink>();
  readonly #emit: (effect: WanEffect) => void;
  #advertised: SiteRecord | null = null;
  #heartbeatAt: Instant = Number.NEGATIVE_INFINITY;

  constructor(emit: (effect: WanEffect) => void) {
    this.#emit = emit;
  }

  /** Returns the link if the event is a frame that arrived in order. */
  onEvent(event: WanEvent, now: Instant): WanLink | null {
    const { conn } = event;
    if (event.what === "down") this.links.delete(conn);
    if (event.what === "up") {
      const link = { conn, peer: null, lastFrameAt: now, sent: 0, received: 0 };
      this.links.set(conn, link);
      this.send(link, { kind: "heartbeat", record: this.#advertised });
    }
    const link = this.links.get(conn);
    if (event.what !== "frame" || link === undefined) return null;
    link.received += 1;
    if (event.frame.seq !== link.received) {
      this.close(link);
      return null;
    }
    link.lastFrameAt = now;
    if (event.frame.kind === "heartbeat") link.peer = event.frame.record;
    return link;
  }

  /** Sends heartbeats when they are due or the record has changed, and closes silent links. */
  advance(record: SiteRecord | null, now: Instant): void {
    const last = this.#advertised;
    const isSame = record?.role === last?.role && record?.epoch === last?.epoch;
    if (isSame && now - this.#heartbeatAt < HEARTBEAT_MS) return;
    this.#advertised = record;
    this.#heartbeatAt = now;
    for (const link of this.links.values()) {
      if (now - link.lastFrameAt > WAN_TIMEOUT_MS) this.close(link);
      else this.send(link, { kind: "heartbeat", record });
    }
  }

  /** The peer can act for its site and has missed at most two heartbeats. */
  isLive(link: WanLink, now: Instant): boolean {
    return link.peer !== null && now - link.lastFrameAt < 3 * HEARTBEAT_MS;
  }

  send(link: WanLink, message: WanMessage): void {
    if (!this.links.has(link.conn)) return;
    link.sent += 1;
    this.#emit({ kind: "send-wan", conn: link.conn, frame: { seq: link.sent, ...message } });
  }

  close({ conn }: WanLink): void {
    if (this.links.delete(conn)) this.#emit({ kind: "send-wan", conn, frame: null });
  }
}
