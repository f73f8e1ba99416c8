/**
 * A column of the service table, which tests each service of a compose file with each fault. A
 * fault lists its own columns, and plan/cells.ts makes a scenario of each cell.
 */

/** Longer than the clients' timeout, so that requests which hang also fail. */
export const OUTAGE_MS = 3_000;
/** The links of a service to the other services and to the clients. */
export const ALL_LINKS = { channels: ["peer", "lan"] };

export interface Column {
  /** The first part of its cells' names, as in `crash/db`. */
  readonly name: string;
  /** Its place in the table. Default: last. */
  readonly place?: number;
  /** Follows the service's name. */
  readonly title: string;
  /** The fault's fields other than `on`. A field `graceMs` gets the service's own grace period. */
  readonly fields: object;
  /** Its cells take seconds, and `--columns quick` selects it. */
  readonly isQuick?: boolean;
  /** It has one cell, which hits every service. Not for a quick column. */
  readonly hitsAll?: boolean;
  readonly needsLinks?: boolean;
  /** A table skips a service that no other service calls. */
  readonly needsCallers?: boolean;
  /** Its cells put the service's volumes on simulated disks, so each needs a stack of its own. */
  readonly usesDisks?: boolean;
  /** Exempts the cell from limits on times, such as `--max-downtime`, which suit a short fault. */
  readonly intendedOutage?: string;
  /** Changes of `fields` that are tried singly to explain a failure, as `<cell>/<part>`. */
  readonly parts?: Readonly<Record<string, object>>;
  /** A part that precedes the whole fault, and the pause after the recovery from it. */
  readonly prelude?: { readonly part: string; readonly pauseMs: number };
}
