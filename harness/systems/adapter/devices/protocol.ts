/** The lines of JSON between the harness and a disk process. Replies come in request order. */
import type { DiskFault } from "../../../rig/bed.ts";

/** The disk process's only argument. */
export interface DiskSetup {
  /** An empty folder. Inside the sandbox, the file system is mounted on it. */
  readonly mountPoint: string;
  /** The files that a new file system starts with. */
  readonly seed: string;
  readonly isUnprivileged: boolean;
}

export type DiskRequest =
  /** Replies with the id of a process in the namespaces that hold the mount. */
  | { readonly op: "mount" }
  | { readonly op: "fault"; readonly fault: DiskFault }
  /** No flush completes until the next `cut`. */
  | { readonly op: "hold" }
  /** Drops the mount, its page cache and unflushed writes. Replies with the blocks erased. */
  | { readonly op: "cut"; readonly isErased: boolean };

export type DiskMessage =
  | { readonly reply: number }
  /** The number of requests that faults have affected so far. */
  | { readonly affected: number };
