/**
 * Finds out when the application in a booting VM serves. It is the only client of the VM's TCP until
 * then, and sends the same request as ../native/readiness.ts.
 */
import { type ClientStream, openedStream } from "../checkpoint/client-stream.ts";
import type { SessionAction } from "../checkpoint/pieces.ts";
import type { SessionId } from "../core/machine/entry.ts";
import type { NativeFile } from "../ports/process-file.ts";

/** An emulated VM may need seconds for its first reply. */
const ATTEMPT_MS = 10_000;

export class StartProbe {
  readonly streams = new Map<SessionId, ClientStream>();
  /** The operating system has answered, if only with a reset. */
  hasBooted = false;
  isReady = false;
  readonly #ping: Buffer;
  readonly #wanted: RegExp;
  /** Negative, so that it is no client's. */
  #session: SessionId = 0;
  #reply = "";
  #attemptMsLeft = 0;

  constructor({ ping, ready }: Pick<NativeFile, "ping" | "ready">) {
    this.#ping = Buffer.from(ping, "hex");
    this.#wanted = ready === null ? /^/ : new RegExp(ready.source, ready.flags);
  }

  /** Opens a new connection if the last one failed. */
  tick(elapsedMs: number): void {
    this.#attemptMsLeft -= elapsedMs;
    if (this.#attemptMsLeft >= 0) return;
    this.#attemptMsLeft = ATTEMPT_MS;
    this.#session -= 1;
    this.#reply = "";
    this.streams.clear();
    this.streams.set(this.#session, openedStream(this.#ping));
  }

  take(actions: readonly SessionAction[]): void {
    for (const action of actions) {
      this.hasBooted = true;
      if (action.kind !== "consumed") this.#attemptMsLeft = 0;
      if (action.kind !== "data") continue;
      this.#reply += Buffer.from(action.bytes).toString("latin1");
      this.isReady ||= this.#reply.search(this.#wanted) !== -1;
    }
  }
}
