/**
 * Follows the files below some folders, and reports each state in which it sees one. Together with
 * a look at the disk after a crash, that shows which changes the crash has undone.
 */
import {
  type BigIntStats,
  existsSync,
  type FSWatcher,
  lstatSync,
  readdirSync,
  watch,
} from "node:fs";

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
  /** When a journal was found to be gone, in microseconds since 1970. */
  readonly goneAt?: number;
}

export interface WatchSetting {
  /** Files that have not changed after this time are left out. */
  readonly since: number;
  /** How many events the kernel queues. It drops further ones, and Node does not report that. */
  readonly queueLength: number;
  /**
   * Where programs see a folder, if it is in an overlay's upper layer. Older kernels, such as 6.1,
   * report a write through an overlay only there.
   */
  readonly mergedPathOf: (folder: string) => string | undefined;
}

/** SQLite's default mode commits a transaction by deleting this file. */
export function isJournal(path: string): boolean {
  return path.endsWith("-journal");
}

/** A listing of such a name could be misread. SQLite rebuilds its `-shm` file after a crash. */
const IGNORED = /\p{Cc}|-shm$/u;
const GONE = ["ENOENT", "ENOTDIR"];

function stateOf({ ino, birthtimeNs, size, ctimeNs }: BigIntStats): FileState {
  const identity = `${ino}:${birthtimeNs / 1_000n}`;
  return { identity, size: Number(size), changedAt: Number(ctimeNs / 1_000n) };
}

export class FileWatcher {
  readonly #folders = new Map<
    string,
    { readonly identity: string; readonly events: FSWatcher[] }
  >();
  /** The last sighting of each file, as JSON. */
  readonly #files = new Map<string, string>();
  readonly #setting: WatchSetting;
  readonly #onSighting: (sighting: Sighting) => void;
  /** In this turn of the event loop, in which Node empties the kernel's queue. */
  #eventCount = 0;

  constructor(setting: WatchSetting, onSighting: (sighting: Sighting) => void) {
    this.#setting = setting;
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
    for (const watcher of [...this.#folders.values()].flatMap(({ events }) => events))
      watcher.close();
    this.#folders.clear();
  }

  #followFolder(path: string, identity: string): void {
    if (this.#folders.get(path)?.identity === identity) return;
    if (this.#folders.has(path) || this.#files.has(path)) this.#forget(path);
    const events = [this.#watch(path, path)];
    this.#folders.set(path, { identity, events });
    const merged = this.#setting.mergedPathOf(path);
    if (merged !== undefined && existsSync(merged)) events.push(this.#watch(merged, path));
    for (const name of readdirSync(path)) this.follow(`${path}/${name}`);
  }

  #watch(watched: string, folder: string): FSWatcher {
    return watch(watched, (kind, name) => {
      this.#eventCount += 1;
      if (this.#eventCount === 1) setImmediate(() => this.#endTurn());
      // Every kernel reports a change of names in the folder itself.
      if (watched === folder || kind === "change")
        this.follow(`${folder}/${name}`, kind === "change");
    });
  }

  /** Node passes on no event of a folder that is no longer watched, so a full queue may look shorter. */
  #endTurn(): void {
    const mayHaveOverflowed = this.#eventCount >= this.#setting.queueLength / 2;
    this.#eventCount = 0;
    if (!mayHaveOverflowed) return;
    const folders = [...this.#folders.keys()];
    this.close();
    // A parent comes before its folders, and follows them.
    for (const path of [...folders, ...this.#files.keys()]) this.follow(path);
  }

  #report(path: string, state: FileState, isWritten: boolean): void {
    if (state.changedAt <= this.#setting.since) return;
    const sighting: Sighting = { path, state, ...(isWritten && { isWritten }) };
    const text = JSON.stringify(sighting);
    if (this.#files.get(path) === text) return;
    this.#files.set(path, text);
    this.#onSighting(sighting);
  }

  #forget(path: string): void {
    const wasKnown = this.#files.delete(path);
    // A journal may be gone before its first event is handled.
    if (isJournal(path)) this.#onSighting({ path, goneAt: 1_000 * Date.now() });
    else if (wasKnown) this.#onSighting({ path });
    const folder = this.#folders.get(path);
    if (folder === undefined) return;
    for (const watcher of folder.events) watcher.close();
    this.#folders.delete(path);
    const known = [...this.#files.keys(), ...this.#folders.keys()];
    for (const inner of known.filter((it) => it.startsWith(`${path}/`))) this.#forget(inner);
  }
}
