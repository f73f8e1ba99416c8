/**
 * The client side of TCP, which carries each client's stream to one port of the guest. Its whole
 * state is a few numbers for each connection, so it is saved in every checkpoint. It keeps no data:
 * input stays in the replica's streams, and output leaves with the next checkpoint.
 *
 * The link is local, and loses frames only at a takeover or when the guest drops them. So there is
 * no congestion control and no reordering buffer, and a retransmission repeats everything in flight.
 * A session's positions are TCP's sequence numbers, counted from the SYN.
 */
import { type ClientStream, type ClientStreams, endOf } from "../../checkpoint/client-stream.ts";
import type { SessionAction } from "../../checkpoint/pieces.ts";
import type { Position, SessionId } from "../../core/machine/entry.ts";
import { FLAG, SEGMENT_BYTES, type Segment } from "./frames.ts";

/** The window closes when a client has this much output left to read. */
export const UNREAD_BYTES_MAX = 1_024 * 1_024;
const WINDOW_MAX = 65_535;
/** Consumed input that is worth a checkpoint, which lets the client send more. */
const CONSUMED_BYTES_DUE = 128 * 1_024;
const PORTS = { first: 1_024, count: 64_000 } as const;
/** Moves the first sequence number on by 2^30 before a port is used again. */
const SEQUENCE_STEP = 16_777;
const NO_DATA = new Uint8Array(0);

interface Connection {
  readonly session: SessionId;
  readonly port: number;
  /** The sequence numbers of the two SYNs. */
  readonly origin: number;
  guestOrigin: number;
  /** In the client's stream: what the guest has acknowledged, was sent, and has room for. */
  acknowledged: Position;
  sent: Position;
  allowed: Position;
  /** In the guest's stream: what has arrived (0 before its SYN), and what it was given room for. */
  received: Position;
  offered: Position;
  hasFin: boolean;
  /** It stays until its stream is gone, or it would be opened again. */
  isClosed: boolean;
  isAckDue: boolean;
  /** The guest has acknowledged nothing since a tick at which it had reason to. */
  isStalled: boolean;
}

export interface TcpState {
  readonly opened: number;
  readonly connections: readonly Connection[];
}

export interface TcpOptions {
  readonly guestPort: number;
  readonly streams: () => ClientStreams;
  readonly transmit: (segment: Segment) => void;
}

export class Tcp {
  readonly #options: TcpOptions;
  readonly #bySession = new Map<SessionId, Connection>();
  readonly #byPort = new Map<number, Connection>();
  readonly #actions: SessionAction[] = [];
  /** Sessions whose last bytes went to the guest. */
  readonly #unanswered = new Set<SessionId>();
  #opened: number;
  #consumedBytes = 0;

  constructor(options: TcpOptions, saved: TcpState = { opened: 0, connections: [] }) {
    this.#options = options;
    this.#opened = saved.opened;
    // A checkpoint lacks the frames that the guest had not read.
    for (const connection of saved.connections)
      this.#add({ ...connection, sent: connection.acknowledged, isAckDue: true });
  }

  /** A client waits for the next checkpoint. */
  get isCheckpointDue(): boolean {
    return this.#actions.length > 0 || this.#consumedBytes >= CONSUMED_BYTES_DUE;
  }

  /** The guest has requests from after the last checkpoint, to which it has not replied. */
  get hasUnanswered(): boolean {
    return this.#unanswered.size > 0;
  }

  save(): TcpState {
    return { opened: this.#opened, connections: structuredClone([...this.#bySession.values()]) };
  }

  /** What the guest has done since the last call. */
  takeActions(): readonly SessionAction[] {
    const consumed: SessionAction[] = [];
    for (const [session, { from, bytes }] of this.#options.streams()) {
      const position = this.#bySession.get(session)?.acknowledged ?? 0;
      if (position > from && bytes.length > 0)
        consumed.push({ kind: "consumed", session, position });
    }
    this.#consumedBytes = 0;
    this.#unanswered.clear();
    return [...consumed, ...this.#actions.splice(0)];
  }

  /** Sends whatever is due. Call it after `receive`, `tick` and any change to the streams. */
  transmit(): void {
    const streams = this.#options.streams();
    for (const connection of this.#bySession.values()) {
      if (streams.has(connection.session)) continue;
      if (!connection.isClosed) this.#send(connection, FLAG.reset, connection.sent);
      this.#bySession.delete(connection.session);
      this.#byPort.delete(connection.port);
    }
    for (const [session, stream] of streams) {
      const connection = this.#bySession.get(session) ?? this.#open(session);
      if (!connection.isClosed) this.#transmitStream(connection, stream);
    }
  }

  /** The retransmission timer. A connection that stalls for a whole period sends again. */
  tick(): void {
    for (const [session, stream] of this.#options.streams()) {
      const connection = this.#bySession.get(session);
      if (connection === undefined) continue;
      if (connection.isStalled) {
        connection.sent = connection.acknowledged;
        // One byte probes a closed window, whose update may have been lost.
        connection.allowed = Math.max(connection.allowed, connection.acknowledged + 1);
      }
      connection.isStalled = connection.acknowledged < endOf(stream);
    }
  }

  receive(segment: Segment): void {
    const isForClient = segment.sourcePort === this.#options.guestPort;
    const connection = isForClient ? this.#byPort.get(segment.destinationPort) : undefined;
    const stream = connection && this.#options.streams().get(connection.session);
    if (connection === undefined || stream === undefined || connection.isClosed)
      this.#refuse(segment);
    else if (connection.received === 0) this.#receiveHandshake(connection, segment);
    else if (has(segment, FLAG.reset)) this.#receiveReset(connection, segment);
    else if (has(segment, FLAG.syn)) connection.isAckDue = true;
    else if (has(segment, FLAG.ack)) {
      this.#receiveAck(connection, stream, segment);
      this.#receiveData(connection, segment);
    }
  }

  #add(connection: Connection): Connection {
    this.#bySession.set(connection.session, connection);
    this.#byPort.set(connection.port, connection);
    return connection;
  }

  #open(session: SessionId): Connection {
    const nextPort = (): number => PORTS.first + (this.#opened % PORTS.count);
    do this.#opened += 1;
    while (this.#byPort.has(nextPort()));
    return this.#add({
      session,
      port: nextPort(),
      origin: Math.imul(this.#opened, SEQUENCE_STEP),
      guestOrigin: 0,
      acknowledged: 0,
      sent: 0,
      allowed: 0,
      received: 0,
      offered: WINDOW_MAX,
      hasFin: false,
      isClosed: false,
      isAckDue: false,
      isStalled: false,
    });
  }

  #transmitStream(connection: Connection, stream: Readonly<ClientStream>): void {
    if (connection.received === 0) {
      if (connection.sent === 0) this.#send(connection, FLAG.syn, 0);
      connection.sent = 1;
      return;
    }
    const room = Math.min(connection.received + WINDOW_MAX, stream.delivered + UNREAD_BYTES_MAX);
    if (room > connection.offered) {
      connection.offered = room;
      connection.isAckDue = true;
    }
    const dataEnd = stream.from + stream.bytes.length;
    while (connection.sent < Math.min(dataEnd, connection.allowed)) {
      const end = Math.min(dataEnd, connection.allowed, connection.sent + SEGMENT_BYTES);
      const data = stream.bytes.subarray(connection.sent - stream.from, end - stream.from);
      this.#send(connection, FLAG.ack | FLAG.push, connection.sent, data);
      this.#unanswered.add(connection.session);
      connection.sent = end;
    }
    if (stream.isFinished && connection.sent === dataEnd) {
      this.#send(connection, FLAG.ack | FLAG.fin, dataEnd);
      connection.sent += 1;
    }
    // A guest with a closed window ignores an acknowledgement that is numbered beyond it.
    if (connection.isAckDue)
      this.#send(connection, FLAG.ack, Math.min(connection.sent, connection.allowed));
    if (connection.hasFin && connection.acknowledged > dataEnd) this.#close(connection, "closed");
  }

  #send(
    connection: Connection,
    flags: number,
    position: Position,
    data: Uint8Array = NO_DATA,
  ): void {
    connection.isAckDue = false;
    this.#options.transmit({
      sourcePort: connection.port,
      destinationPort: this.#options.guestPort,
      sequence: (connection.origin + position) >>> 0,
      acknowledged: (connection.guestOrigin + connection.received) >>> 0,
      flags,
      window: Math.max(0, connection.offered - connection.received),
      data,
    });
  }

  /** Resets the sender of a segment that belongs to no connection (RFC 9293, 3.5.2). */
  #refuse(segment: Segment): void {
    if (has(segment, FLAG.reset)) return;
    const length = segment.data.length + (has(segment, FLAG.syn | FLAG.fin) ? 1 : 0);
    this.#options.transmit({
      sourcePort: segment.destinationPort,
      destinationPort: segment.sourcePort,
      sequence: has(segment, FLAG.ack) ? segment.acknowledged : 0,
      acknowledged: (segment.sequence + length) >>> 0,
      flags: has(segment, FLAG.ack) ? FLAG.reset : FLAG.reset | FLAG.ack,
      window: 0,
      data: NO_DATA,
    });
  }

  #close(connection: Connection, kind: "reset" | "closed"): void {
    connection.isClosed = true;
    this.#unanswered.delete(connection.session);
    this.#actions.push({ kind, session: connection.session });
  }

  #receiveHandshake(connection: Connection, segment: Segment): void {
    // Any other reply is from an older connection on this port, which the reset ends.
    if (!has(segment, FLAG.ack) || distance(connection.origin, segment.acknowledged) !== 1)
      this.#refuse(segment);
    else if (has(segment, FLAG.reset)) this.#close(connection, "reset");
    else if (has(segment, FLAG.syn)) {
      connection.guestOrigin = segment.sequence;
      connection.received = 1;
      connection.acknowledged = 1;
      connection.sent = 1;
      connection.allowed = 1 + segment.window;
      connection.isAckDue = true;
      connection.isStalled = false;
    }
  }

  /** A reset out of sequence is challenged, and the guest repeats it if it is true (RFC 5961). */
  #receiveReset(connection: Connection, { sequence }: Segment): void {
    const isNext = distance(connection.guestOrigin + connection.received, sequence) === 0;
    if (isNext) this.#close(connection, "reset");
    else connection.isAckDue = true;
  }

  #receiveAck(connection: Connection, stream: Readonly<ClientStream>, segment: Segment): void {
    const count = distance(connection.origin + connection.acknowledged, segment.acknowledged);
    if (count < 0 || connection.acknowledged + count > endOf(stream)) return;
    connection.acknowledged += count;
    connection.allowed = connection.acknowledged + segment.window;
    // The guest has dropped whatever was sent into its closed window, except for a FIN.
    const isDropped =
      segment.window === 0 && connection.acknowledged < stream.from + stream.bytes.length;
    if (isDropped || connection.sent < connection.acknowledged)
      connection.sent = connection.acknowledged;
    if (count > 0) connection.isStalled = false;
    this.#consumedBytes += count;
  }

  #receiveData(connection: Connection, segment: Segment): void {
    const { session } = connection;
    const { data } = segment;
    const known = distance(segment.sequence, connection.guestOrigin + connection.received);
    // An empty segment before the window is a keep-alive or a window probe.
    if (data.length > 0 || known > 0 || has(segment, FLAG.fin)) connection.isAckDue = true;
    if (known < 0 || known > data.length || connection.hasFin) return;
    const bytes = data.subarray(known, known + connection.offered - connection.received);
    connection.received += bytes.length;
    if (bytes.length > 0) {
      this.#actions.push({ kind: "data", session, bytes });
      // A full segment is rarely the end of a reply.
      if (bytes.length < SEGMENT_BYTES) this.#unanswered.delete(session);
      else this.#unanswered.add(session);
    }
    if (!has(segment, FLAG.fin) || known + bytes.length < data.length) return;
    connection.received += 1;
    connection.hasFin = true;
    this.#actions.push({ kind: "fin", session });
  }
}

function has({ flags }: Segment, anyOf: number): boolean {
  return (flags & anyOf) !== 0;
}

/** How far sequence number `to` is ahead of `from`. Negative if it is behind. */
function distance(from: number, to: number): number {
  return (to - from) | 0;
}
