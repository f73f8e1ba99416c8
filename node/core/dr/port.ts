/**
 * The interface through which a site (site.ts), its sender (shipper.ts) and its receiver
 * (receiver.ts) reach their host in disaster recovery. host/dr-host.ts implements it, and tests
 * supply their own.
 */
import type { Instant } from "../units.ts";
import type {
  BlockAddress,
  CopyReply,
  CopyRequest,
  DrCommand,
  DrConfig,
  DrNote,
  SavedPart,
} from "./contract/messages.ts";

type SiteNote =
  | DrNote
  | { readonly what: "alert"; readonly code: string; readonly detail: string }
  | {
      readonly what: "operator";
      readonly op: DrCommand["op"];
      readonly state: "accepted" | "done" | "refused";
      readonly why: string;
    };

/**
 * Callbacks run in order, within a step of the host. They are dropped when the machine stops or
 * moves to the peer.
 */
export interface SitePort {
  readonly config: DrConfig;
  readonly guestBlocks: number;
  now(): Instant;
  /** The reply is delivered before the guest writes of the same machine run. */
  request(request: CopyRequest, done: (reply: CopyReply) => void): void;
  /** Waits until all writes seen so far are durable on every disk of this site that needs them. */
  whenDurable(done: () => void): void;
  /** Appends guest blocks to a file beside the disk. `error` is null on success. */
  save(part: SavedPart, done: (error: string | null) => void): void;
  /** A bounded number of the blocks that are known to be corrupt on the disk in use. */
  corrupt(): readonly BlockAddress[];
  /** Reads the whole disk, so that `corrupt` knows all its damage. Replaces an earlier call. */
  verifyDisk(done: () => void): void;
  note(note: SiteNote): void;
}
