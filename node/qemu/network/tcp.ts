/**
 * The client side of TCP, which carries each client's stream to its port of the guest. Its whole
 * state is a few numbers for each connection, so it is saved in every checkpoint.
 *
 * The link is local and keeps the order of its frames. So there is no reordering buffer, and the
 * guest's receive ring takes the place of a congestion window.
 */
import type { ClientStreams } from "../../checkpoint/client-stream.ts";
import type { SessionAction } from "../../checkpoint/pieces.ts";
import type { SessionId } from "../../core/machine/entry.ts";
import { portIndexOf } from "../../core/switch/home.ts";
import type { Milliseconds } from "../../core/units.ts";
import { Connection, type ControlBlock, type Link, openedBlock } from "./connection.ts";
import { FLAG, has, refusalOf, type Segment } from "./frames.ts";
import { ReceiveRing } from "./receive-ring.ts";
import { LinkClock, TICK_MS } from "./retransmission.ts";

/** Consumed input that is worth a checkpoint, which lets the client send more. */
const CONSUMED_BYTES_DUE = 128 * 1_024;
const PORTS = { first: 1_024, count: 64_000 } as const;
/** Moves the first sequence number on by 2^30 before a port is used again. */
const SEQUENCE_STEP = 16_777;

export interface TcpState {
  readonly opened: number;
  readonly connections: readonly ControlBlock[];
}

export interface TcpOptions extends Pick<Link, "transmit"> {
  readonly guestPort: number;
  readonly otherPorts?: readonly number[] | undefined;
  readonly streams: () => ClientStreams;
}

export class Tcp {
  readonly #streams: TcpOptions["streams"];
  readonly #link: Link;
  /**
   * In the order in which they get room in the ring. A closed connection stays until its stream is
   * gone, or it would be opened again.
   */
  readonly #bySession = new Map<SessionId, Connection>();
  readonly #byPort = new Map<number, Connection>();
  /** The connections of which the guest has acknowledged more since the last `takeActions`. */
  readonly #advanced = new Set<Connection>();
  #opened: number;
  #consumedBytes = 0;

  constructor(options: TcpOptions, saved: TcpState = { opened: 0, connections: [] }) {
    const { guestPort, otherPorts = [], streams, transmit } = options;
    const ports = [guestPort, ...otherPorts];
    const guestPortOf = (session: SessionId): number =>
      ports[portIndexOf(session, ports.length)] ?? guestPort;
    const clock = new LinkClock();
    const ring = new ReceiveRing(clock);
    this.#streams = streams;
    this.#link = { guestPortOf, transmit, clock, ring, actions: [], unanswered: new Set() };
    this.#opened = saved.opened;
    for (const block of saved.connections) this.#add({ ...block });
  }

  /** A client waits for the next checkpoint. */
  get isCheckpointDue(): boolean {
    return this.#link.actions.length > 0 || this.#consumedBytes >= CONSUMED_BYTES_DUE;
  }

  /** The guest has requests from after the last checkpoint, to which it has not replied. */
  get hasUnanswered(): boolean {
    return this.#link.unanswered.size > 0;
  }

  /** The order is stable, so that a checkpoint carries only the connections that changed. */
  save(): TcpState {
    const connections = Array.from(this.#byPort.values(), ({ block }) => ({ ...block }));
    return { opened: this.#opened, connections };
  }

  /** What the guest has done since the last call. Accepting a connection consumes its SYN. */
  takeActions(): readonly SessionAction[] {
    const consumed: SessionAction[] = [];
    for (const { block } of this.#advanced)
      consumed.push({ kind: "consumed", session: block.session, position: block.acknowledged });
    this.#advanced.clear();
    this.#consumedBytes = 0;
    this.#link.unanswered.clear();
    return [...consumed, ...this.#link.actions.splice(0)];
  }

  /** Sends whatever is due. Call it after `receive`, `tick` and any change to the streams. */
  transmit(): void {
    const streams = this.#streams();
    for (const session of streams.keys()) if (!this.#bySession.has(session)) this.#open(session);
    for (const [session, connection] of [...this.#bySession]) {
      const stream = streams.get(session);
      if (stream === undefined) this.#remove(connection);
      else if (connection.transmit(stream)) {
        // It goes to the back, so that an upload cannot starve the other clients.
        this.#bySession.delete(session);
        this.#bySession.set(session, connection);
      }
    }
  }

  /** The guest has run for this much longer. A stopped guest cannot reply, so pauses do not count. */
  tick(elapsed: Milliseconds = TICK_MS): void {
    this.#link.clock.now += elapsed;
  }

  /** Repeats every unanswered SYN without a back-off, to poll a guest that is booting. */
  retryHandshakes(): void {
    for (const connection of this.#bySession.values()) connection.retryHandshake();
  }

  receive(segment: Segment): void {
    const found = this.#byPort.get(segment.destinationPort);
    const guestPort = found && this.#link.guestPortOf(found.block.session);
    const connection = segment.sourcePort === guestPort ? found : undefined;
    const stream = connection && this.#streams().get(connection.block.session);
    if (connection === undefined || stream === undefined || connection.block.state === "closed") {
      if (!has(segment, FLAG.reset)) this.#link.transmit(refusalOf(segment));
      return;
    }
    const before = connection.block.acknowledged;
    connection.receive(segment, stream);
    const count = connection.block.acknowledged - before;
    this.#consumedBytes += count;
    if (count > 0) this.#advanced.add(connection);
  }

  #add(block: ControlBlock): void {
    const connection = new Connection(block, this.#link);
    this.#bySession.set(block.session, connection);
    this.#byPort.set(block.port, connection);
  }

  #open(session: SessionId): void {
    const nextPort = (): number => PORTS.first + (this.#opened % PORTS.count);
    do this.#opened += 1;
    while (this.#byPort.has(nextPort()));
    this.#add(openedBlock(session, nextPort(), Math.imul(this.#opened, SEQUENCE_STEP)));
  }

  #remove(connection: Connection): void {
    connection.abort();
    this.#bySession.delete(connection.block.session);
    this.#byPort.delete(connection.block.port);
    this.#advanced.delete(connection);
  }
}
