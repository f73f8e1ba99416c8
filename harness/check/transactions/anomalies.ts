/** Anomalies of transactions, in Adya's terms, and the isolation levels that forbid them. */
import type { CycleStep } from "../../record/types.ts";

export const ANOMALIES = {
  corrupt: "a list that no order of appends explains",
  "lost-append": "an acknowledged append is missing at the end",
  G0: "write cycle",
  G1a: "aborted read",
  G1b: "intermediate read",
  G1c: "circular information flow",
  "G-single": "read skew or lost update",
  "G-nonadjacent": "long fork",
  "G2-item": "write skew",
  "G0-realtime": "appends out of real-time order",
  "G1c-realtime": "a read from the future",
  "G-single-realtime": "stale read",
  "G-nonadjacent-realtime": "stale reads",
  "G2-item-realtime": "stale reads",
} as const;
export type AnomalyName = keyof typeof ANOMALIES;

export interface Anomaly {
  readonly name: AnomalyName;
  readonly why: string;
  readonly cycle?: readonly CycleStep[];
}

/** What the option `isolation` of `listAppendChecker` takes. */
export type IsolationLevel =
  | "strict-serializable"
  | "serializable"
  | "repeatable-read"
  | "snapshot-isolation"
  | "read-committed";

/**
 * What each level permits; the first is the default. Without predicate reads, repeatable read
 * equals serializable. Only strict serializability is checked against real time.
 */
export const PERMITTED = {
  serializable: [],
  "strict-serializable": [],
  "repeatable-read": [],
  "snapshot-isolation": ["G2-item"],
  "read-committed": ["G-single", "G-nonadjacent", "G2-item"],
} as const satisfies Record<IsolationLevel, readonly AnomalyName[]>;

export const ISOLATION_LEVELS = Object.keys(PERMITTED) as readonly IsolationLevel[];

/** Keeps the first example of each anomaly. */
export class Examples {
  readonly #found = new Map<AnomalyName, Anomaly>();

  has(name: AnomalyName): boolean {
    return this.#found.has(name);
  }

  add(name: AnomalyName, describe: () => Omit<Anomaly, "name">): void {
    if (!this.has(name)) this.#found.set(name, { name, ...describe() });
  }

  /** The gravest first. */
  list(): readonly Anomaly[] {
    return (Object.keys(ANOMALIES) as AnomalyName[]).flatMap((name) => this.#found.get(name) ?? []);
  }
}
