/**
 * Relays client sessions to the program's TCP port. Bytes move only during a run of the machine, so
 * a host without its lease passes nothing in either direction.
 */
import { connect, type Socket } from "node:net";
import type { Entry, MachineResult, Position, SessionId } from "../core/machine/entry.ts";
import { createNic } from "../machine/nic.ts";
import { createOutbox, type OutputStamp } from "../machine/outbox.ts";
import type { Endpoint } from "../ports/process-file.ts";

/** Bytes that may wait for a slow reader in one direction before the writer is paused. */
const WINDOW = 2 * 1_024 * 1_024;
/** All sockets read into this. A stream would allocate 64 KiB for each reply. */
const INBOX = new Uint8Array(65_536);

interface Connection {
  readonly socket: Socket;
  /** Position after the last byte read from the program. */
  readTo: Position;
  /** The client has taken everything below this position. */
  takenTo: Position;
  /** A receive mark that waits until the program has read more. The switch pauses the client. */
  withheld: Position | null;
}

export class Relay {
  readonly #outbox = createOutbox();
  readonly #nic = createNic(this.#outbox, { sessions: [], dropped: [] });
  readonly #connections = new Map<SessionId, Connection>();
  /** What the program did since the last run. */
  readonly #pending: ((stamp: OutputStamp) => void)[] = [];
  readonly #program: Endpoint;
  readonly #wake: () => void;

  /** @param wake asks the host for a run */
  constructor(program: Endpoint, wake: () => void) {
    this.#program = program;
    this.#wake = wake;
  }

  run(entries: readonly Entry[]): Pick<MachineResult, "outputs" | "receives" | "ended"> {
    // No barrier: the program waits for its own flushes.
    const stamp = { cause: entries.at(-1)?.i ?? 0, barrier: 0 };
    for (const action of this.#pending.splice(0)) action(stamp);
    for (const entry of entries) this.#take(entry, stamp);
    const { outputs, receives, ended } = this.#outbox.take();
    for (const session of ended) this.#connections.delete(session);
    const due = receives.filter(({ session, position }) => {
      const connection = this.#connections.get(session);
      if (connection === undefined) return true;
      connection.withheld = connection.socket.writableLength > WINDOW ? position : null;
      return connection.withheld === null;
    });
    return { outputs, receives: due, ended };
  }

  close(): void {
    for (const { socket } of this.#connections.values()) socket.destroy();
    this.#connections.clear();
  }

  #take(entry: Entry, stamp: OutputStamp): void {
    const nic = this.#nic;
    if (entry.kind === "input") {
      for (const segment of entry.segments) {
        const bytes = nic.receive(segment);
        if (bytes.length > 0) this.#connections.get(segment.session)?.socket.write(bytes);
      }
    } else if (entry.kind === "sent-through") {
      nic.sentThrough(entry.session, entry.position);
      const connection = this.#connections.get(entry.session);
      if (connection === undefined) return;
      connection.takenTo = entry.position;
      if (connection.readTo - connection.takenTo < WINDOW) connection.socket.resume();
    } else if (entry.kind === "session") {
      const { session, what } = entry;
      if (what === "open" && nic.open(session, stamp)) this.#open(session);
      if (what === "fin" && nic.receiveFin(session)) this.#connections.get(session)?.socket.end();
      if (what === "reset" && nic.receiveReset(session))
        this.#connections.get(session)?.socket.destroy();
    }
  }

  #open(session: SessionId): void {
    const { address: host, port } = this.#program;
    const onread = { buffer: INBOX, callback: (length: number) => read(INBOX.slice(0, length)) };
    const socket = connect({ host, port, noDelay: true, allowHalfOpen: true, onread });
    const connection: Connection = { socket, readTo: 1, withheld: null, takenTo: 0 };
    this.#connections.set(session, connection);
    const later = (action: (stamp: OutputStamp) => void): void => {
      this.#pending.push(action);
      this.#wake();
    };
    const read = (bytes: Uint8Array): boolean => {
      connection.readTo += bytes.length;
      later((stamp) => this.#nic.send(session, bytes, stamp));
      return connection.readTo - connection.takenTo < WINDOW;
    };
    socket.on("drain", () => {
      if (connection.withheld === null) return;
      later(() => {
        const { withheld: position } = connection;
        if (position !== null) this.#outbox.received({ session, position });
      });
    });
    socket.on("end", () => later((stamp) => this.#nic.close(session, stamp)));
    socket.on("error", () => later((stamp) => this.#nic.reset(session, stamp)));
  }
}
