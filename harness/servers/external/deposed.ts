/** Keeps a client's reads on a former primary for as long as that node claims the role. */

import type { Ending, SystemSession } from "../../rig/connection.ts";

const READS = ["read", "list"];

/**
 * A session that sends reads to the deposed primary, to expose stale reads. Writes follow the new
 * primary, or the harness itself would lose them. A read counts only if the node still reports
 * `primary` after it, since a standby may openly serve stale reads.
 */
export class StayingReader implements SystemSession {
  readonly #own: SystemSession;
  readonly #deposed: () => SystemSession | undefined;

  /** @param deposed an open connection to such a node, if there is one */
  constructor(own: SystemSession, deposed: () => SystemSession | undefined) {
    this.#own = own;
    this.#deposed = deposed;
  }

  get node(): string | undefined {
    return this.#own.node;
  }

  get connectError(): string | undefined {
    return this.#own.connectError;
  }

  nodeFor(method: string): string | undefined {
    return this.#sessionFor(method).node;
  }

  isOpen(): boolean {
    return this.#own.isOpen();
  }

  invoke(method: string, args: readonly unknown[], done: (ending: Ending) => void): void {
    const session = this.#sessionFor(method);
    if (session === this.#own) session.invoke(method, args, done);
    else {
      session.invoke(method, args, (read) => {
        if (read.kind !== "ok") return done(read);
        session.invoke("role", [], (role) => {
          const error = "NOT_PRIMARY: the node gave up its role during the read";
          done(role.kind === "ok" && role.value === "primary" ? read : { kind: "fail", error });
        });
      });
    }
  }

  close(): void {
    this.#own.close();
  }

  #sessionFor(method: string): SystemSession {
    return (READS.includes(method) ? this.#deposed() : undefined) ?? this.#own;
  }
}
