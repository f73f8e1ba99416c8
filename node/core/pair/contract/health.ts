/**
 * The types of a host's health checks (docs/reference/health.md): the state of each component, the
 * advice for each alert, and the disk calls that the checks ask of the driver.
 */

import type { ScrubSlice } from "../../disk/scrub.ts";
import type { DiskCheck } from "../../disk/store.ts";
export type ComponentHealth =
  | { readonly name: string; readonly state: "ok" }
  | ({ readonly name: string } & Problem);

export interface Problem {
  readonly state: "degraded" | "failed";
  readonly code: keyof typeof HINTS;
  readonly detail: string;
  /** With `disk-dead`: the disk works, but its file system has no space left. */
  readonly isFull?: true;
}

/** What an operator can do about each alert. */
export const HINTS = {
  "disk-dead": "Repair or replace the disk. The host takes it back by itself.",
  "disk-slow": "Check the storage, or raise the policy slowDiskMs.",
  "disk-unreadable": "Restore the peer first, then repair or replace this disk.",
  "corrupt-blocks": "They are repaired once an in-sync peer has good copies.",
  "link-down": "Check the peer and this link.",
  "nic-down": "Check the business NIC and the switch.",
  "quorum-unreachable": "Check the quorum service. Without one, only the elected host can survive.",
  "config-mismatch": "Give both hosts the same settings and hardware.",
  "not-redundant": "Restore any failed host or component. The resync starts by itself.",
  "resync-stalled":
    "Check both disks and the A-links. A corrupt block is copied only after the guest overwrites it.",
  "not-in-lockstep": "If this lasts, check the A-links' bandwidth and the standby's CPU.",
  "needs-operator": "See docs/internals/protocol/operations.md.",
} as const;

export type DiskUpkeepEffect =
  /** Reads back the last metadata written and scrubs a slice. `disk-checked` follows. */
  | { readonly kind: "check-disk"; readonly slice: ScrubSlice }
  /** Reopens a failed disk, then reads, rewrites and flushes a sector. `disk-probed` follows. */
  | { readonly kind: "probe-disk" }
  /** Loads a repaired disk, or formats a blank one. `start` follows, or a failed `disk-probed`. */
  | { readonly kind: "reload-disk" };

export type DiskUpkeepEvent =
  /** Asks for one pass of the scrub without its rate limit. */
  | { readonly kind: "disk-verify" }
  /** The cause of the VM's failures here no longer applies, so their back-off ends. */
  | { readonly kind: "forget-failures" }
  | { readonly kind: "disk-checked"; readonly result: DiskCheck | { readonly error: string } }
  | { readonly kind: "disk-probed"; readonly error: string | null };
