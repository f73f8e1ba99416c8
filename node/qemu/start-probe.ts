/**
 * Finds out when the application in a booting VM serves. It is the only client of the VM's TCP until
 * then, and carries the guest's ping (../native/ping) over that.
 */
import { Duplex } from "node:stream";
import { type ClientStream, openedStream } from "../checkpoint/client-stream.ts";
import type { SessionAction } from "../checkpoint/pieces.ts";
import type { SessionId } from "../core/machine/entry.ts";
import type { PingDefinition } from "../native/ping/contract.ts";
import { isBare, openPing } from "../native/ping/ping.ts";
import { mayAbandon } from "../native/readiness.ts";

/** An emulated VM may need seconds for its first reply. */
const ATTEMPT_MS = 10_000;

export class StartProbe {
  readonly streams = new Map<SessionId, ClientStream>();
  /** The operating system has answered, if only with a reset. */
  hasBooted = false;
  isReady = false;
  readonly #definition: PingDefinition;
  readonly #connections = new Map<SessionId, Duplex>();
  /** Negative, so that it is no client's. */
  #session: SessionId = 0;
  #attempt = { msLeft: 0 };

  constructor(definition: PingDefinition) {
    this.#definition = definition;
  }

  /** Pings again if the last ping has ended. */
  tick(elapsedMs: number): void {
    this.#attempt.msLeft -= elapsedMs;
    if (this.#attempt.msLeft >= 0) return;
    const attempt = { msLeft: mayAbandon(this.#definition) ? ATTEMPT_MS : Infinity };
    this.#attempt = attempt;
    if (!this.isReady) this.#dropConnections();
    void this.#ping().then(() => {
      attempt.msLeft = 0;
    });
  }

  take(actions: readonly SessionAction[]): void {
    for (const action of actions) {
      this.hasBooted = true;
      const connection = this.#connections.get(action.session);
      if (action.kind === "consumed") this.isReady ||= isBare(this.#definition);
      else if (action.kind === "data") connection?.push(Buffer.from(action.bytes));
      else if (action.kind === "fin") connection?.push(null);
      // The ping must first read the bytes that came with the reset.
      else if (action.kind === "reset") setImmediate(() => connection?.destroy());
    }
  }

  async #ping(): Promise<void> {
    const session = await openPing(this.#definition, () => this.#dial()).catch(() => null);
    session?.close?.();
    this.isReady ||= session !== null;
  }

  #dropConnections(): void {
    for (const connection of this.#connections.values()) connection.destroy();
    this.#connections.clear();
    this.streams.clear();
  }

  #dial(): Duplex {
    // The byte at position 0 stands for the SYN, so `consumed` shows that the guest has accepted.
    const stream = { ...openedStream(new Uint8Array(1)), from: 0 };
    const connection = new Duplex({
      read: () => undefined,
      write(bytes: Buffer, _encoding, done): void {
        stream.bytes = Buffer.concat([stream.bytes, bytes]);
        done();
      },
      final(done): void {
        stream.isFinished = true;
        done();
      },
    });
    this.#session -= 1;
    this.streams.set(this.#session, stream);
    this.#connections.set(this.#session, connection);
    return connection;
  }
}
