/**
 * The invariant silent-standby: only the active host sends to clients.
 *
 * A host's state can be read only after a whole step, and one step may send to clients and then
 * pass the VM to the peer. The `pass` frame marks where the role changes among that step's effects.
 */
import type { Finding, HostView } from "./view.ts";

export class StandbyWatch {
  /** Hosts that were active after their last step, and have not passed the VM since. */
  readonly #active = new Set<string>();

  stepped({ name, peek }: HostView): void {
    if (peek?.running === true) this.#active.add(name);
    else this.#active.delete(name);
  }

  passed(name: string): void {
    this.#active.delete(name);
  }

  sentToClients({ name, peek }: HostView): Finding {
    if (peek?.lockstep?.role !== "standby" || this.#active.has(name)) return null;
    return `${name} is the standby but sends to clients`;
  }
}
