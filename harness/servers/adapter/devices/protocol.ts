/**
 * The lines of JSON between the harness (node-disk.ts) and the process that serves one node's
 * simulated disk (main.ts). Replies come in request order. A write is torn if a power loss keeps
 * only some of its sectors.
 */
import type { DiskFault } from "../../../rig/bed.ts";

/** The disk process's only argument. */
export interface DiskSetup {
  /** An empty folder. Inside the sandbox, the file system is mounted on it. */
  readonly mountPoint: string;
  /** The files that a new file system starts with. */
  readonly seed: string;
  readonly isUnprivileged: boolean;
  /** The data is in the root of the file system, which starts empty, as Docker needs it. */
  readonly isBare: boolean;
  /** Decides which unflushed writes a power loss keeps. Null: none. */
  readonly tearSeed: number | null;
  /** The file system has a journal, so it recovers from torn sectors. */
  readonly isJournaled: boolean;
  /** The log of file creations, renames and folder syncs that name-relay.ts writes. */
  readonly names: string;
}

export type DiskRequest =
  /** Replies with the id of a process in the namespaces that hold the mount. */
  | { readonly op: "mount" }
  | { readonly op: "fault"; readonly fault: DiskFault }
  /** Holds the next flush that can be torn, and then sends `isHeld`. */
  | { readonly op: "aim" }
  /** No flush completes until the next `cut`. */
  | { readonly op: "hold" }
  /** Drops the mount, its page cache and unflushed writes. Replies with the blocks erased. */
  | { readonly op: "cut"; readonly isErased: boolean };

export type DiskMessage =
  | { readonly reply: number }
  /** The number of requests that faults have affected so far. */
  | { readonly affected: number; readonly hasFailed: boolean }
  | { readonly isHeld: true }
  /** What a power loss did besides dropping writes. */
  | { readonly torn: readonly string[] };
