/**
 * One TCP connection from the host to the guest (RFC 9293). It keeps no data: input stays in the
 * replica's stream, and output leaves with the next checkpoint. A session's positions are TCP's
 * sequence numbers, counted from the SYN.
 */
import { type ClientStream, endOf } from "../../checkpoint/client-stream.ts";
import type { SessionAction } from "../../checkpoint/pieces.ts";
import { invariant } from "../../core/invariant.ts";
import type { Position, SessionId } from "../../core/machine/entry.ts";
import { FLAG, has, NO_DATA, refusalOf, SEGMENT_BYTES, type Segment } from "./frames.ts";
import type { ReceiveRing } from "./receive-ring.ts";
import { DUPLICATES_FOR_LOSS, type LinkClock, Retransmission } from "./retransmission.ts";

/** The window closes when a client has this much output left to read. */
export const UNREAD_BYTES_MAX = 1_024 * 1_024;
const WINDOW_MAX = 65_535;
/** The MSS of a guest that names none (RFC 9293, 3.7.1). */
const DEFAULT_SEGMENT_BYTES = 536;

/** The host never listens. `time-wait` lasts until the last acknowledgement is sent. */
type State =
  | "syn-sent"
  | "established"
  | "fin-wait-1"
  | "fin-wait-2"
  | "close-wait"
  | "closing"
  | "last-ack"
  | "time-wait"
  | "closed";

type Transitions = Readonly<Partial<Record<State, State>>>;

const FIN_SENT: Transitions = { established: "fin-wait-1", "close-wait": "last-ack" };
const FIN_ACKNOWLEDGED: Transitions = {
  "fin-wait-1": "fin-wait-2",
  closing: "time-wait",
  "last-ack": "closed",
};
/** These are also the states in which the guest may send data. */
const FIN_RECEIVED: Transitions = {
  established: "close-wait",
  "fin-wait-1": "closing",
  "fin-wait-2": "time-wait",
};

/** The transmission control block: all that a checkpoint holds of a connection. */
export interface ControlBlock {
  readonly session: SessionId;
  readonly port: number;
  state: State;
  /** The sequence numbers of the two SYNs (ISS and IRS). */
  readonly origin: number;
  guestOrigin: number;
  /** The most data in a segment to the guest. */
  segmentBytes: number;
  /** In the client's stream: what the guest has acknowledged (SND.UNA), and has room for. */
  acknowledged: Position;
  allowed: Position;
  /** In the guest's stream: what has arrived (RCV.NXT), and what it was given room for. */
  received: Position;
  offered: Position;
}

export function openedBlock(session: SessionId, port: number, origin: number): ControlBlock {
  return {
    session,
    port,
    state: "syn-sent",
    origin,
    guestOrigin: 0,
    segmentBytes: DEFAULT_SEGMENT_BYTES,
    acknowledged: 0,
    allowed: 1,
    received: 0,
    offered: WINDOW_MAX,
  };
}

/** What the connections to one guest share. */
export interface Link {
  readonly guestPortOf: (session: SessionId) => number;
  readonly clock: LinkClock;
  readonly ring: ReceiveRing;
  readonly transmit: (segment: Segment) => void;
  readonly actions: SessionAction[];
  /** Sessions whose last bytes went to the guest. */
  readonly unanswered: Set<SessionId>;
}

type Stream = Readonly<ClientStream>;

export class Connection {
  readonly #block: ControlBlock;
  readonly #link: Link;
  readonly #retransmission: Retransmission;
  /** SND.NXT. It is not saved, since a checkpoint lacks the frames that the guest had not read. */
  #sent: Position;
  /** The unacknowledged segments with their numbers in the ring, oldest first. */
  #inFlight: { readonly end: Position; readonly number: number }[] = [];
  #isAckDue = true;
  /** Segments that arrived out of order since the last transmission. */
  #outOfOrder = 0;

  constructor(block: ControlBlock, link: Link) {
    this.#block = block;
    this.#link = link;
    this.#retransmission = new Retransmission(link.clock);
    this.#sent = block.acknowledged;
  }

  get block(): Readonly<ControlBlock> {
    return this.#block;
  }

  /** Sends whatever is due. Returns whether that took room in the ring. */
  transmit(stream: Stream): boolean {
    const block = this.#block;
    if (block.state === "closed") return false;
    invariant(
      block.acknowledged <= this.#sent && this.#sent <= endOf(stream),
      "the segments in flight lie within the client's stream",
    );
    const room = Math.min(block.received + WINDOW_MAX, stream.delivered + UNREAD_BYTES_MAX);
    if (room > block.offered) {
      block.offered = room;
      this.#isAckDue = true;
    }
    if (this.#retransmission.takeDue(this.#sent)) this.#repeat(stream);
    const sentBefore = this.#sent;
    this.#sendNew(stream);
    if (block.state !== "syn-sent") this.#acknowledge();
    if (block.state === "time-wait") this.#close("closed");
    return this.#sent > sentBefore;
  }

  receive(segment: Segment, stream: Stream): void {
    invariant(this.#block.state !== "closed", "a closed connection takes no segment");
    if (this.#block.state === "syn-sent") this.#receiveHandshake(segment);
    else if (has(segment, FLAG.reset)) this.#receiveReset(segment);
    else if (has(segment, FLAG.syn)) this.#isAckDue = true;
    else if (has(segment, FLAG.ack)) {
      this.#receiveAck(segment, stream);
      this.#receiveData(segment);
    }
  }

  retryHandshake(): void {
    if (this.#block.state === "syn-sent" && this.#sent > 0) this.#retransmission.hasten();
  }

  /** The client is gone. */
  abort(): void {
    if (this.#block.state !== "closed") this.#send(FLAG.reset, this.#sent);
  }

  /** With nothing in flight, one byte probes a closed window, whose update may have been lost. */
  #repeat(stream: Stream): void {
    const { acknowledged } = this.#block;
    const end = Math.min(this.#segmentEnd(stream, acknowledged), this.#sent);
    this.#sendRange(stream, acknowledged, Math.max(end, acknowledged + 1));
  }

  #sendNew(stream: Stream): void {
    const { ring } = this.#link;
    const { acknowledged, allowed } = this.#block;
    while (this.#sent < endOf(stream)) {
      const isIdle = this.#sent === acknowledged;
      const whole = this.#segmentEnd(stream, this.#sent);
      const end = this.#sent === dataEndOf(stream) ? whole : Math.min(whole, allowed);
      // A pending acknowledgement will make room for a whole segment (RFC 9293, 3.8.6.2.1).
      if (end <= this.#sent || (end < whole && !isIdle)) {
        this.#retransmission.startTimer();
        return;
      }
      if (!ring.hasRoom && !(isIdle && ring.isStalled)) return;
      this.#sendRange(stream, this.#sent, end);
      this.#sent = end;
      this.#inFlight.push({ end, number: ring.add() });
      this.#retransmission.sent(end);
    }
  }

  /** The SYN and the FIN each have one position, and a segment of their own. */
  #segmentEnd(stream: Stream, from: Position): Position {
    if (from === 0 || from === dataEndOf(stream)) return from + 1;
    return Math.min(dataEndOf(stream), from + this.#block.segmentBytes);
  }

  #sendRange(stream: Stream, from: Position, end: Position): void {
    if (this.#block.state === "syn-sent") this.#send(FLAG.syn, from);
    else if (from === dataEndOf(stream)) {
      invariant(stream.isFinished, "only the client's FIN follows its bytes");
      this.#send(FLAG.ack | FLAG.fin, from);
      this.#follow(FIN_SENT);
    } else {
      invariant(from >= stream.from, "input is kept until the guest has acknowledged it");
      const data = stream.bytes.subarray(from - stream.from, end - stream.from);
      this.#send(FLAG.ack | FLAG.push, from, data);
      this.#link.unanswered.add(this.#block.session);
    }
  }

  /** Duplicates let the guest repeat a lost segment before its timeout (RFC 5681, 4.2). */
  #acknowledge(): void {
    const count = (this.#isAckDue ? 1 : 0) + Math.min(this.#outOfOrder, DUPLICATES_FOR_LOSS);
    this.#outOfOrder = 0;
    // A guest with a closed window ignores an acknowledgement that is numbered beyond it.
    const position = Math.min(this.#sent, this.#block.allowed);
    for (let left = count; left > 0; left -= 1) this.#send(FLAG.ack, position);
  }

  #send(flags: number, position: Position, data: Uint8Array = NO_DATA): void {
    const { port, origin, guestOrigin, received, offered } = this.#block;
    this.#isAckDue = false;
    this.#link.transmit({
      sourcePort: port,
      destinationPort: this.#link.guestPortOf(this.#block.session),
      sequence: (origin + position) >>> 0,
      acknowledged: (guestOrigin + received) >>> 0,
      flags,
      window: Math.max(0, offered - received),
      segmentBytes: flags === FLAG.syn ? SEGMENT_BYTES : undefined,
      data,
    });
  }

  #follow(transitions: Transitions): void {
    const next = transitions[this.#block.state];
    if (next === "closed") this.#close("closed");
    else if (next !== undefined) this.#block.state = next;
  }

  #close(kind: "reset" | "closed"): void {
    const { session } = this.#block;
    this.#block.state = "closed";
    this.#link.ring.answered(this.#inFlight[0]?.number ?? 0);
    this.#link.unanswered.delete(session);
    this.#link.actions.push({ kind, session });
  }

  #receiveHandshake(segment: Segment): void {
    const block = this.#block;
    if (!has(segment, FLAG.ack) || distance(block.origin, segment.acknowledged) !== 1) {
      // It is from an older connection on this port, which the reset ends.
      if (!has(segment, FLAG.reset)) this.#link.transmit(refusalOf(segment));
    } else if (has(segment, FLAG.reset)) this.#close("reset");
    else if (has(segment, FLAG.syn)) {
      block.state = "established";
      block.guestOrigin = segment.sequence;
      block.segmentBytes = Math.min(SEGMENT_BYTES, segment.segmentBytes || DEFAULT_SEGMENT_BYTES);
      block.received = 1;
      block.allowed = 1 + segment.window;
      this.#isAckDue = true;
      this.#advanceTo(1);
    }
  }

  /** A reset out of sequence is challenged, and the guest repeats it if it is true (RFC 5961). */
  #receiveReset({ sequence }: Segment): void {
    const { guestOrigin, received } = this.#block;
    if (distance(guestOrigin + received, sequence) === 0) this.#close("reset");
    else this.#isAckDue = true;
  }

  #receiveAck(segment: Segment, stream: Stream): void {
    const block = this.#block;
    const count = distance(block.origin + block.acknowledged, segment.acknowledged);
    const position = block.acknowledged + count;
    if (count < 0 || position > endOf(stream)) return;
    const allowed = position + segment.window;
    const isBare = segment.data.length === 0 && !has(segment, FLAG.fin);
    const isIdle = this.#sent === block.acknowledged;
    if (isIdle && block.allowed === block.acknowledged && segment.window > 0)
      this.#retransmission.windowOpened();
    if (count > 0) this.#advanceTo(position);
    else if (isBare && !isIdle && allowed === block.allowed)
      this.#retransmission.duplicated(position, this.#sent);
    block.allowed = allowed;
    if (position > dataEndOf(stream)) this.#follow(FIN_ACKNOWLEDGED);
    // The guest has dropped whatever was sent into its closed window, except for a FIN.
    if (segment.window === 0 && position < dataEndOf(stream)) {
      this.#sent = position;
      this.#inFlight = [];
    }
  }

  #advanceTo(position: Position): void {
    this.#block.acknowledged = position;
    // The guest may acknowledge a window probe, or segments from before a takeover.
    this.#sent = Math.max(this.#sent, position);
    this.#link.ring.answered(this.#inFlight.findLast(({ end }) => end <= position)?.number ?? 0);
    this.#inFlight = this.#inFlight.filter(({ end }) => end > position);
    this.#retransmission.advanced(position, this.#sent);
  }

  #receiveData(segment: Segment): void {
    const block = this.#block;
    const { session } = block;
    const { actions, unanswered } = this.#link;
    const { data } = segment;
    const known = distance(segment.sequence, block.guestOrigin + block.received);
    const isEmpty = data.length === 0 && !has(segment, FLAG.fin);
    if (known < 0) {
      if (!isEmpty) this.#outOfOrder += 1;
      return;
    }
    // An empty segment before the window is a keep-alive or a window probe.
    if (!isEmpty || known > 0) this.#isAckDue = true;
    if (known > data.length || !(block.state in FIN_RECEIVED)) return;
    const bytes = data.subarray(known, known + block.offered - block.received);
    block.received += bytes.length;
    if (bytes.length > 0) {
      actions.push({ kind: "data", session, bytes });
      // A full segment is rarely the end of a reply.
      if (bytes.length < block.segmentBytes) unanswered.delete(session);
      else unanswered.add(session);
    }
    if (!has(segment, FLAG.fin) || known + bytes.length < data.length) return;
    block.received += 1;
    actions.push({ kind: "fin", session });
    this.#follow(FIN_RECEIVED);
  }
}

function dataEndOf({ from, bytes }: Stream): Position {
  return from + bytes.length;
}

/** How far sequence number `to` is ahead of `from`. Negative if it is behind. */
function distance(from: number, to: number): number {
  return (to - from) | 0;
}
