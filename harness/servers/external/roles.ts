/** Decides which node clients should use, from the roles that the nodes report. */

import type { Role } from "../protocols/contract.ts";

/** `RoleWatch` passes each reported role to `take`, and each monitor's choice to `vote`. */
export class Roles {
  /** The node that clients use. It stays while it is down, until another one is promoted. */
  primary: string | null = null;
  /** No node leads. `primary` is then one of the peers, and moves when it stops serving. */
  hasPeers = false;
  /** Each node's last reply, kept across silence and restarts. */
  readonly #last = new Map<string, Role>();
  readonly #silent = new Set<string>();
  readonly #former = new Set<string>();
  /** The primary that each monitor, such as a Sentinel, named last. */
  readonly #votes = new Map<string, string | null>();

  get isByVote(): boolean {
    return this.#votes.size > 0;
  }

  /** The nodes that were the primary, have been replaced, and still claim the role. */
  deposed(): readonly string[] {
    return [...this.#former].filter((node) => this.of(node) === "primary");
  }

  /** Null while the node does not reply. */
  of(node: string): Role | null {
    return this.#silent.has(node) ? null : (this.#last.get(node) ?? null);
  }

  /**
   * A deposed primary that returns from a pause or restart may still claim the role. That is not a
   * promotion: sending clients there would lose writes by the harness's own fault.
   */
  take(node: string, role: Role | null): void {
    if (role === null) {
      this.#silent.add(node);
      // A client that loses its connection asks the monitors again, and so never returns.
      if (this.isByVote) this.#former.delete(node);
      return;
    }
    const isVacant = this.#last.get(this.primary ?? "") !== "primary";
    const isPromoted = role === "primary" && (isVacant || this.#last.get(node) !== "primary");
    const isNeeded = role === "peer" && this.of(this.primary ?? "") !== "peer";
    if ((isPromoted || isNeeded) && !this.isByVote) this.#moveTo(node);
    if (role !== "primary") this.#former.delete(node);
    this.hasPeers ||= role === "peer";
    this.#silent.delete(node);
    this.#last.set(node, role);
  }

  /**
   * Roles cannot show a promotion that the monitors abort, nor that of a node which never stopped
   * claiming the role. A silent monitor keeps its vote, so a stale minority moves no client.
   */
  vote(monitor: string, named: string | null): void {
    this.#votes.set(monitor, named);
    const agreeing = [...this.#votes.values()].filter((vote) => vote === named);
    if (named !== null && 2 * agreeing.length > this.#votes.size) this.#moveTo(named);
  }

  #moveTo(node: string): void {
    const { primary } = this;
    if (primary !== null && (!this.isByVote || this.of(primary) !== null))
      this.#former.add(primary);
    this.#former.delete(node);
    this.primary = node;
  }
}
