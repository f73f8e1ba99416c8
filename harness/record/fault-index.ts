/**
 * What the readers of a record know of the built-in faults. They cannot import the faults, so
 * `npm run docs` copies it here from each fault's definition in chaos/faults.
 */

export interface FaultWords {
  /** Completes a sentence that starts with the fault's target, such as `is killed`. */
  readonly phrase?: string;
  /** Its name in the reports of a compose file, which has no hosts, such as `crash`. */
  readonly noun?: string;
}

/**
 * `ends`: the target's program ends, and loses its memory. `silences`: it is frozen or cut off, and
 * loses nothing unless a failover follows.
 */
export type Takeout = "ends" | "silences";

type ColumnTraits = Readonly<Record<"isQuick" | "usesDisks", boolean>>;

// Generated from here on.

// biome-ignore format: generated
export const FAULT_WORDS: ReadonlyMap<string, FaultWords> = new Map([
  ["kill-host",{"phrase":"is killed","noun":"kill"}],
  ["restart-host",{"phrase":"is killed, and will be started again","noun":"kill and restart"}],
  ["crash-host",{"phrase":"crashes","noun":"crash"}],
  ["stop-host",{"noun":"restart"}],
  ["replace-host",{"phrase":"vanishes, and will be replaced","noun":"replacement"}],
  ["pause-host",{"phrase":"is frozen","noun":"freeze"}],
  ["cut-power",{"phrase":"loses power","noun":"power loss"}],
  ["kill-quorum",{"phrase":"is killed"}],
  ["isolate-host",{"phrase":"is cut off from the others","noun":"isolation"}],
  ["blackhole-link",{"phrase":"starts to drop traffic","noun":"cut"}],
  ["delay-link",{"phrase":"is delayed","noun":"delay"}],
  ["isolate-site",{"phrase":"is cut off, with its whole site"}],
  ["cut-site-power",{"phrase":"loses power, with its whole site"}],
  ["break-disk",{"phrase":"gets a faulty disk","noun":"full disk"}],
]);

// biome-ignore format: generated
export const FAULT_TAKEOUTS: ReadonlyMap<string, Takeout> = new Map([
  ["kill-host","ends"],
  ["restart-host","ends"],
  ["crash-host","ends"],
  ["stop-host","ends"],
  ["replace-host","ends"],
  ["pause-host","silences"],
  ["cut-power","ends"],
  ["isolate-host","silences"],
  ["isolate-site","silences"],
  ["cut-site-power","ends"],
  ["crash-guest","ends"],
]);

// biome-ignore format: generated
export const COLUMN_TRAITS: ReadonlyMap<string, ColumnTraits> = new Map([
  ["restart",{"isQuick":true,"usesDisks":false}],
  ["crash",{"isQuick":true,"usesDisks":false}],
  ["freeze",{"isQuick":true,"usesDisks":false}],
  ["cut",{"isQuick":true,"usesDisks":false}],
  ["delay",{"isQuick":true,"usesDisks":false}],
  ["replace",{"isQuick":false,"usesDisks":false}],
  ["reboot",{"isQuick":false,"usesDisks":false}],
  ["power",{"isQuick":false,"usesDisks":true}],
  ["full",{"isQuick":false,"usesDisks":true}],
]);
