/**
 * Follows the files below some folders, and reports each state in which it sees one. Together with
 * a look at the disk after a crash, that shows which changes the crash has undone.
 */
import { type BigIntStats, type FSWatcher, lstatSync, readdirSync, watch } from "node:fs";

export interface FileState {
  /** The inode and its time of birth, since ext4 reuses inodes at once. */
  readonly identity: string;
  readonly size: number;
  /** The inode's last change, in microseconds since 1970. */
  readonly changedAt: number;
}

export interface Sighting {
  readonly path: string;
  /** Absent once the file is gone. */
  readonly state?: FileState;
  /** It was written under this name, so no rename has put it there. */
  readonly isWritten?: true;
}

/** A listing of such a name could be misread. SQLite rebuilds its `-shm` file after a crash. */
const IGNORED = /\p{Cc}|-shm$/u;
const GONE = ["ENOENT", "ENOTDIR"];

function stateOf({ ino, birthtimeNs, size, ctimeNs }: BigIntStats): FileState {
  const identity = `${ino}:${birthtimeNs / 1_000n}`;
  return { identity, size: Number(size), changedAt: Number(ctimeNs / 1_000n) };
}

export class FileWatcher {
  readonly #folders = new Map<string, { readonly identity: string; readonly events: FSWatcher }>();
  /** The last sighting of each file, as JSON. */
  readonly #files = new Map<string, string>();
  readonly #since: number;
  readonly #onSighting: (sighting: Sighting) => void;

  /** @param since files that have not changed after this time are left out */
  constructor(since: number, onSighting: (sighting: Sighting) => void) {
    this.#since = since;
    this.#onSighting = onSighting;
  }

  /** Reports a file, or all that a folder holds now and gets later. */
  follow(path: string, isWritten = false): void {
    if (IGNORED.test(path)) return;
    try {
      const stats = lstatSync(path, { bigint: true });
      if (stats.isDirectory()) this.#followFolder(path, stateOf(stats).identity);
      else if (stats.isFile()) this.#report(path, stateOf(stats), isWritten);
      else this.#forget(path);
    } catch (error: unknown) {
      const { code = "" } = error as NodeJS.ErrnoException;
      if (GONE.includes(code)) this.#forget(path);
      // A crash disconnects the disk before it ends this process.
      else if (code !== "EIO") throw error;
    }
  }

  close(): void {
    for (const { events } of this.#folders.values()) events.close();
  }

  #followFolder(path: string, identity: string): void {
    if (this.#folders.get(path)?.identity === identity) return;
    this.#forget(path);
    const events = watch(path, (kind, name) => this.follow(`${path}/${name}`, kind === "change"));
    this.#folders.set(path, { identity, events });
    for (const name of readdirSync(path)) this.follow(`${path}/${name}`);
  }

  #report(path: string, state: FileState, isWritten: boolean): void {
    if (state.changedAt <= this.#since) return;
    const sighting: Sighting = { path, state, ...(isWritten && { isWritten }) };
    const text = JSON.stringify(sighting);
    if (this.#files.get(path) === text) return;
    this.#files.set(path, text);
    this.#onSighting(sighting);
  }

  #forget(path: string): void {
    if (this.#files.delete(path)) this.#onSighting({ path });
    const folder = this.#folders.get(path);
    if (folder === undefined) return;
    folder.events.close();
    this.#folders.delete(path);
    const known = [...this.#files.keys(), ...this.#folders.keys()];
    for (const inner of known.filter((it) => it.startsWith(`${path}/`))) this.#forget(inner);
  }
}
