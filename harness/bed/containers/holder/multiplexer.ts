/**
 * Carries many connections over one pair of streams, such as the stdin and stdout of `docker exec`.
 * One end adds the connections that it accepts, and the other end connects each onward.
 *
 * A frame has a connection's number (4 bytes), a kind (1 byte), a length (4 bytes) and data. A
 * connection whose reader stalls is paused at its sender, so it cannot hold up the others.
 */
import type { Socket } from "node:net";
import type { Readable, Writable } from "node:stream";

const KIND = { open: 0, data: 1, end: 2, close: 3, pause: 4, resume: 5 } as const;
const HEADER_BYTES = 9;
const NO_DATA: Buffer = Buffer.alloc(0);

export class Multiplexer {
  readonly #output: Writable;
  readonly #connect: (() => Socket) | undefined;
  readonly #sockets = new Map<number, Socket>();
  /** The connections that the other end has paused. */
  readonly #paused = new WeakSet<Socket>();
  #received: Buffer = NO_DATA;
  #nextId = 0;
  #isClosed = false;

  /** @param connect opens the onward connection for each that the other end adds */
  constructor(input: Readable, output: Writable, connect?: () => Socket) {
    this.#output = output;
    this.#connect = connect;
    const close = (): void => {
      this.#isClosed = true;
      for (const socket of this.#sockets.values()) socket.destroy();
    };
    input.on("data", (chunk: Buffer) => this.#receive(chunk));
    input.on("close", close).on("error", close);
    output.on("error", close).on("drain", () => {
      for (const socket of this.#sockets.values()) if (!this.#paused.has(socket)) socket.resume();
    });
  }

  /** @param socket must allow half-open connections, as must those of `connect` */
  add(socket: Socket): void {
    this.#nextId += 1;
    this.#send(this.#nextId, KIND.open);
    this.#carry(this.#nextId, socket);
    if (this.#isClosed) socket.destroy();
  }

  #carry(id: number, socket: Socket): void {
    this.#sockets.set(id, socket);
    socket.on("data", (chunk: Buffer) => {
      if (!this.#send(id, KIND.data, chunk)) socket.pause();
    });
    socket.on("drain", () => this.#send(id, KIND.resume));
    socket.on("end", () => this.#send(id, KIND.end));
    socket.on("error", () => undefined);
    socket.on("close", () => {
      this.#sockets.delete(id);
      this.#send(id, KIND.close);
    });
  }

  /** False if the output's buffer is full. */
  #send(id: number, kind: number, data: Buffer = NO_DATA): boolean {
    const frame = Buffer.allocUnsafe(HEADER_BYTES + data.length);
    frame.writeUInt32BE(id, 0);
    frame.writeUInt8(kind, 4);
    frame.writeUInt32BE(data.length, 5);
    data.copy(frame, HEADER_BYTES);
    return !this.#isClosed && this.#output.write(frame);
  }

  #receive(chunk: Buffer): void {
    this.#received = Buffer.concat([this.#received, chunk]);
    while (this.#received.length >= HEADER_BYTES) {
      const frame = this.#received;
      const end = HEADER_BYTES + frame.readUInt32BE(5);
      if (frame.length < end) return;
      this.#received = frame.subarray(end);
      this.#apply(frame.readUInt32BE(0), frame.readUInt8(4), frame.subarray(HEADER_BYTES, end));
    }
  }

  #apply(id: number, kind: number, data: Buffer): void {
    if (kind === KIND.open && this.#connect !== undefined) this.#carry(id, this.#connect());
    const socket = this.#sockets.get(id);
    if (socket === undefined) return;
    if (kind === KIND.data && !socket.write(data)) this.#send(id, KIND.pause);
    if (kind === KIND.end) socket.end();
    if (kind === KIND.close) socket.destroySoon();
    if (kind === KIND.pause) this.#paused.add(socket.pause());
    if (kind === KIND.resume) this.#paused.delete(socket.resume());
  }
}
