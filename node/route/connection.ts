/**
 * One client's TCP connection to a native guest, an unmodified program that a host runs. It has a
 * socket to each of them, and does the flow control between the two. Bytes, FINs and resets travel
 * as packets over the `Route` that forwarder.ts supplies.
 */
import { connect, type LookupFunction, type Socket } from "node:net";
import type { RouteLease } from "../wire/route-lease.ts";

/** Bytes that may be under way in one direction before their sender is paused. */
const WINDOW_BYTES = 1_024 * 1_024;
/** All guest sockets read into this buffer. A stream would allocate 64 KiB for each reply. */
const READ_BUFFER = Buffer.alloc(65_536);

/** Carries packets of `size` bytes, and calls `deliver` for each, in order, at the far end. */
export interface Route {
  /** The guest's port, if it is not the lease's. */
  readonly port?: number | undefined;
  /** Resolves the lease's address, if that is a name. */
  readonly lookup: LookupFunction;
  toGuest(size: number, deliver: (lease: RouteLease) => void): void;
  toClient(size: number, deliver: () => void): void;
}

export class Connection {
  readonly #client: Socket;
  readonly #route: Route;
  readonly #onClosed: () => void;
  /** Null until the first packet has reached the host. */
  #guest: Socket | null = null;
  #requestBytes = 0;
  #replyBytes = 0;
  #isIntakeStopped = false;
  #isGuestPaused = false;

  /** @param onClosed called once both sockets are closed */
  constructor(client: Socket, route: Route, onClosed: () => void) {
    this.#client = client;
    this.#route = route;
    this.#onClosed = onClosed;
    route.toGuest(0, (lease) => this.#connect(lease));
    client.on("data", (bytes: Buffer) => this.#sendRequest(bytes));
    client.on("end", () => route.toGuest(0, () => this.#guest?.end()));
    client.on("error", () => route.toGuest(0, () => abort(this.#guest)));
    client.on("drain", () => this.#throttleGuest());
    client.on("close", () => this.#reportIfClosed());
  }

  /** Stops or resumes reading from the client. */
  setIntakeStopped(isStopped: boolean): void {
    this.#isIntakeStopped = isStopped;
    this.#throttleClient();
  }

  /** Resets both sockets at once. The caller drops the packets that are under way. */
  reset(): void {
    abort(this.#client);
    abort(this.#guest);
  }

  #connect({ address, port: leased }: RouteLease): void {
    const port = this.#route.port ?? leased;
    const onread = { buffer: READ_BUFFER, callback: (length: number) => this.#sendReply(length) };
    const options = { noDelay: true, allowHalfOpen: true, onread, lookup: this.#route.lookup };
    const guest = connect({ host: address, port, ...options });
    this.#guest = guest;
    guest.on("end", () => this.#route.toClient(0, () => this.#client.end()));
    guest.on("error", () => this.#route.toClient(0, () => abort(this.#client)));
    guest.on("drain", () => this.#throttleClient());
    guest.on("close", () => this.#reportIfClosed());
  }

  #sendRequest(bytes: Buffer): void {
    this.#requestBytes += bytes.length;
    this.#route.toGuest(bytes.length, () => {
      this.#requestBytes -= bytes.length;
      if (this.#guest?.writable === true) this.#guest.write(bytes);
      this.#throttleClient();
    });
    this.#throttleClient();
  }

  /** Returns false to pause the guest's socket. */
  #sendReply(length: number): boolean {
    const bytes = Buffer.allocUnsafe(length);
    READ_BUFFER.copy(bytes, 0, 0, length);
    this.#replyBytes += length;
    this.#route.toClient(length, () => {
      this.#replyBytes -= length;
      if (this.#client.writable) this.#client.write(bytes);
      this.#throttleGuest();
    });
    this.#isGuestPaused = !this.#hasRoomForReplies();
    return !this.#isGuestPaused;
  }

  #hasRoomForReplies(): boolean {
    return this.#replyBytes < WINDOW_BYTES && !this.#client.writableNeedDrain;
  }

  #throttleGuest(): void {
    if (!this.#isGuestPaused || !this.#hasRoomForReplies()) return;
    this.#isGuestPaused = false;
    this.#guest?.resume();
  }

  #throttleClient(): void {
    const isFull = this.#requestBytes >= WINDOW_BYTES || this.#guest?.writableNeedDrain === true;
    if (isFull || this.#isIntakeStopped) this.#client.pause();
    else if (this.#client.isPaused()) this.#client.resume();
  }

  #reportIfClosed(): void {
    if (this.#client.closed && this.#guest?.closed === true) this.#onClosed();
  }
}

/** Closes a socket with a reset. Node cannot reset one that is still connecting or has sent its FIN. */
function abort(socket: Socket | null): void {
  if (socket === null || socket.destroyed) return;
  if (socket.connecting || socket.writableEnded) socket.destroy();
  else socket.resetAndDestroy();
}
