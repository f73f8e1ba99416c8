/**
 * Compares the checksums of the two machines in lockstep. A machine is one host's instance of the
 * VM, and both execute the same input log. rule-watch.ts passes each result to `note`, and checks:
 * - `equalRule`: equal logs give equal results and equal memory.
 * - `releaseRule`: with the setting `release: compared`, both machines produced each output that a
 *   client is sent (LS6 in docs/internals/protocol/lockstep.md).
 */
import type { RandomId, VmBoot } from "../../../../node/core/identity.ts";
import type { MachineResult } from "../../../../node/core/machine/entry.ts";
import type { ReleasedOutput } from "./ledger.ts";
import { type Finding, type HostView, type PairView, peerIn } from "./view.ts";

interface MachineSums {
  readonly boot: RandomId;
  /** Execution checksums by log entry, oldest first. */
  readonly sums: Map<number, number>;
  /** Memory checksums by entry and page. */
  readonly pages: Map<number, number>;
  /** The last log entry that has a checksum. */
  last: number;
}

/** How many checksums are kept per machine. The outputs of older entries are already released. */
const KEPT_MAX = 8_192;
/** Exceeds any machine's number of memory pages, so that entry and page pack into one key. */
const PAGES = 2_048;

export class MachineChecksums {
  readonly #machines = new Map<string, MachineSums>();

  note(name: string, { id }: VmBoot, { chains, pages }: MachineResult): void {
    const known = this.#machines.get(name);
    const machine: MachineSums =
      known?.boot === id ? known : { boot: id, sums: new Map(), pages: new Map(), last: 0 };
    this.#machines.set(name, machine);
    for (const { i, sum } of chains) {
      machine.sums.set(i, sum);
      machine.last = i;
    }
    for (const { i, page, sum } of pages) machine.pages.set(i * PAGES + page, sum);
    for (const kept of [machine.sums, machine.pages]) {
      for (const key of kept.keys()) {
        if (kept.size <= KEPT_MAX) break;
        kept.delete(key);
      }
    }
  }

  /** Compares this result with the other machine's for the same entries. */
  equalRule(view: PairView, name: string, { chains, pages }: MachineResult): Finding {
    const other = peerIn(view, name);
    const own = this.#machines.get(name);
    const theirs = this.#machines.get(other?.name ?? "");
    if (own === undefined || theirs?.boot !== own.boot || !isInLockstep(view)) return null;
    const differs = chains.find(({ i, sum }) => (theirs.sums.get(i) ?? sum) !== sum);
    if (differs !== undefined) return `after entry ${differs.i} the machines differ`;
    const page = pages.find(
      ({ i, page, sum }) => (theirs.pages.get(i * PAGES + page) ?? sum) !== sum,
    );
    return page === undefined
      ? null
      : `after entry ${page.i} the machines differ in page ${page.page} of memory`;
  }

  /** Call it when the host restores a machine from a copy of its peer's state. */
  forget(name: string): void {
    this.#machines.delete(name);
  }

  releaseRule(view: PairView, { name, peek }: HostView, output: ReleasedOutput | null): Finding {
    const lockstep = peek?.lockstep;
    if (output === null || lockstep?.role !== "runner" || !lockstep.isOn) return null;
    const standby = peerIn(view, name);
    const own = this.#machines.get(name);
    const other = this.#machines.get(standby?.name ?? "");
    if (standby?.peek?.lockstep?.role !== "standby" || other?.boot !== own?.boot) return null;
    const { cause } = output;
    const mine = own?.sums.get(cause);
    const theirs = other?.sums.get(cause);
    if (mine === undefined || other === undefined) return null;
    if (other.last < cause)
      return `${name} releases output of entry ${cause}; its standby has executed ${other.last}`;
    if (theirs === undefined || mine === theirs) return null;
    return `${name} releases output of entry ${cause}, for which its standby got a different result`;
  }
}

/** Both machines execute the same log, and each writes its own copy of the disk. */
function isInLockstep({ hosts }: PairView): boolean {
  const roles = hosts.map(({ peek }) => peek?.lockstep ?? null);
  const active = roles.find((lockstep) => lockstep?.role === "runner");
  const standby = roles.find((lockstep) => lockstep?.role === "standby");
  return active?.isOn === true && standby?.boot.id === active.boot.id;
}
