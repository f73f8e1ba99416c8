/**
 * The messages between a host and a quorum service, the witness that decides which host continues
 * when the two lose contact.
 *
 * An in-sync pair registers its generation, which identifies the state that both copies share. A
 * host that loses its peer claims that generation, and the service grants it to the first host
 * only. A request is retried with the same number until it is answered or cancelled.
 */

import type { Right } from "../disk/page.ts";
import type { Generation, HostId, RandomId, VmId } from "../identity.ts";

/** A quorum service's record for one VM. `gen` is null until the first registration. */
export interface QuorumRecord {
  readonly cluster: string;
  readonly vm: VmId;
  readonly gen: Generation | null;
  /** The host that was granted the VM. Null while the pair is registered. */
  readonly holder: HostId | null;
  /** The generation that the granted claim started from. Null while `holder` is null. */
  readonly from: Generation | null;
  /** Grows with every change; 0 before the first. */
  readonly counter: number;
  /** A random id, generated when the service's store was created. */
  readonly instance: RandomId;
}

/** The last counter that the host saw from the service. Null if it has never seen this service. */
export interface SeenCounter {
  readonly instance: RandomId;
  readonly counter: number;
}

export type QuorumRequest =
  /**
   * Subscribes to the record. It also confirms the record of a restarted service: the host has no
   * claim outstanding on this connection, and states what it may do without its peer (`right`).
   */
  | {
      readonly kind: "watch";
      readonly gen: Generation | null;
      readonly right: Right;
      readonly seen: SeenCounter | null;
    }
  /** Registers an in-sync pair's generation. Compare-and-set on `counter`. */
  | { readonly kind: "register"; readonly gen: Generation; readonly counter: number }
  /**
   * Asks to continue standalone as `gen`. `from` must be registered, and not yet granted to a host.
   */
  | {
      readonly kind: "claim";
      readonly from: Generation;
      readonly gen: Generation;
      readonly seen: SeenCounter | null;
    }
  /**
   * An operator force-booted this host's copy as `gen`, so no other host may receive a grant.
   * Answered by `record`.
   */
  | { readonly kind: "override"; readonly gen: Generation }
  /** A heartbeat, answered by `beat-ok`. */
  | { readonly kind: "beat" };

export type QuorumAnswer =
  | { readonly kind: "record"; readonly record: QuorumRecord }
  | { readonly kind: "registered"; readonly record: QuorumRecord }
  /** A registration named an outdated counter. */
  | { readonly kind: "stale"; readonly record: QuorumRecord }
  | { readonly kind: "grant"; readonly record: QuorumRecord }
  | { readonly kind: "refused"; readonly record: QuorumRecord }
  /**
   * The service currently grants nothing for this VM. `forgot`: a host has seen newer state than
   * the service holds; lasts until a new registration. `unconfirmed`: the service restarted; lasts
   * until both hosts have sent `watch`, or until a new registration.
   */
  | {
      readonly kind: "behind";
      readonly record: QuorumRecord;
      readonly why: "forgot" | "unconfirmed";
    }
  | { readonly kind: "beat-ok" };

export interface QuorumFrame<Body> {
  readonly cluster: string;
  readonly vm: VmId;
  readonly host: HostId;
  /** Number of the request on its connection, from 1. An answer repeats it. */
  readonly request: number;
  readonly body: Body;
}
