/**
 * Undoes, after a power loss, the renames and creations whose folder was not synced. POSIX allows
 * that, but ext4 hides it, since any fsync commits its whole journal.
 *
 * On Linux the fsync of a new file also persists its name, and PostgreSQL relies on that. So a
 * creation is undone only for a server that has never synced a folder.
 */
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type DataFile, inodeOf, withFile } from "./files.ts";
import { WRITEBACK_MS } from "./torn-tails.ts";

const FIELDS = 6;

/** One entry of the log that name-relay.ts writes. Paths are relative to the volume. */
interface Change {
  readonly path: string;
  /** Empty for a creation. */
  readonly from: string;
  readonly ino: number | undefined;
  readonly replaced: string;
}

/** Makes the changes so far count as durable, as they would in a cluster that has run for long. */
export function settleNames(log: string): void {
  appendFileSync(log, "sync".padEnd(4 + FIELDS, "\0"));
}

export class UnsyncedNames {
  readonly #log: string;
  #syncsFolders = false;
  #changes: readonly Change[] = [];

  constructor(log: string) {
    this.#log = log;
  }

  /**
   * Call it at the power loss. A sync that had only begun counts as complete.
   * @param cached with paths relative to `data`
   */
  take(cached: readonly DataFile[]): void {
    const fields = readFileSync(this.#log, { encoding: "utf8", flag: "a+" }).split("\0");
    writeFileSync(this.#log, "");
    let changes: Change[] = [];
    for (let at = 0; at + FIELDS < fields.length; at += FIELDS) {
      const record = fields.slice(at, at + FIELDS);
      const [kind, seconds, path = "", from = "", ino, replaced = ""] = record;
      this.#syncsFolders ||= kind === "folder";
      if (kind === "sync") changes = [];
      else if (kind === "folder")
        changes = changes.filter(
          (change) => ![change.path, change.from].map(dirname).includes(path),
        );
      else if (Number(seconds) * 1_000 > Date.now() - WRITEBACK_MS) {
        const created = (): number | undefined =>
          cached.find((file) => `/data/${file.path}` === path)?.ino;
        changes.push({ path, from, ino: from === "" ? created() : Number(ino), replaced });
      }
    }
    this.#changes = changes.filter(({ from }) => from !== "" || !this.#syncsFolders);
  }

  /** Call it on the recovered file system. Says what it did. */
  async undo(volume: string): Promise<readonly string[]> {
    const undone = new Set<string>();
    const folders = new Set<string>();
    const at = (path: string): string => join(volume, path);
    for (const { path, from, ino, replaced } of this.#changes.toReversed()) {
      // The journal may have lost the change already, or a later one may have superseded it.
      if (ino === undefined || (await inodeOf(at(path))) !== ino) continue;
      if (from === "") await rm(at(path));
      else {
        if (replaced !== "" && (await inodeOf(at(replaced))) === undefined) continue;
        const isFree = (await inodeOf(at(from))) === undefined;
        if (isFree && (await inodeOf(dirname(at(from)))) !== undefined)
          await rename(at(path), at(from));
        else if (replaced === "") continue;
        if (replaced !== "") await rename(at(replaced), at(path));
      }
      const change = from === "" ? "creation of" : "rename to";
      undone.add(`undid the ${change} ${path.replace("/data/", "")}, whose folder was not synced`);
      folders.add(dirname(at(path)));
    }
    this.#changes = [];
    await rm(at("replaced"), { recursive: true, force: true });
    for (const folder of folders) await withFile(folder, "r", (handle) => handle.sync());
    return [...undone];
  }
}
