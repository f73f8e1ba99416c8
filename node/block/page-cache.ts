/**
 * Asks a sandbox to write back its page cache. A loop in the sandbox serves one request at a time,
 * and replies with the line `flushed`.
 */
import type { Writable } from "node:stream";

/** The host's end. A request is never answered if the sandbox ends first. */
export class PageCache {
  readonly #commands: Writable;
  readonly #queue: (() => void)[] = [];

  constructor(commands: Writable) {
    this.#commands = commands;
  }

  flush(done: () => void): void {
    if (this.#queue.push(done) === 1) this.#sendNext();
  }

  takeReply(): void {
    const done = this.#queue.shift();
    this.#sendNext();
    done?.();
  }

  #sendNext(): void {
    if (this.#queue.length > 0 && this.#commands.writable) this.#commands.write("flush\n");
  }
}
