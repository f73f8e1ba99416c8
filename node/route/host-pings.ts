/**
 * Holds back what a native guest has sent until its host has proven that it outlived it (rule RT6).
 *
 * A killed host takes a moment to exit. In that time its guest may lose its disk and report an I/O
 * error, or have its sockets closed. A machine without power does neither. A killed process answers
 * no ping, so an answer shows that everything read before the ping came from a living host.
 */
export class HostPings {
  readonly #ping: (done: () => void) => void;
  /** The packets that the open ping covers, or null if no ping is open. */
  #covered: (() => void)[] | null = null;
  /** The packets that were read since, which share the next ping. */
  #uncovered: (() => void)[] = [];

  /** @param ping calls back once the host has answered, or its lease has been revoked */
  constructor(ping: (done: () => void) => void) {
    this.#ping = ping;
  }

  /** Calls `pass` in order, after a ping that is sent no earlier than now. */
  afterPing(pass: () => void): void {
    this.#uncovered.push(pass);
    this.#pingIfDue();
  }

  /** Drops every waiting packet. */
  clear(): void {
    this.#covered?.splice(0);
    this.#uncovered = [];
  }

  #pingIfDue(): void {
    if (this.#covered !== null || this.#uncovered.length === 0) return;
    const covered = this.#uncovered;
    this.#covered = covered;
    this.#uncovered = [];
    this.#ping(() => {
      for (const pass of covered) pass();
      this.#covered = null;
      this.#pingIfDue();
    });
  }
}
