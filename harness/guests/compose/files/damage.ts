/** Compares the files as a guest last saw them before a crash with the disk after it. */
import type { Damage } from "../../../record/members.ts";
import { type FileState, isJournal, type Sighting } from "./watcher.ts";

export type Listing = ReadonlyMap<string, FileState>;

export interface UndoneChange {
  readonly path: string;
  readonly damage: Damage;
  /** Of the first change that is missing, in microseconds since 1970. */
  readonly changedAt: number;
}

/** A crash may have cut the last line. */
export function parseSightings(text: string): readonly Sighting[] {
  const lines = text.split("\n").slice(0, -1);
  return lines.map((line) => JSON.parse(line) as Sighting);
}

/** Reads the output of `stat` in scripts/files.sh. */
export function parseListing(text: string): Listing {
  const rows = text.matchAll(/(?<=^|\n)(\d+):(\d+)\.(\d{6}) (\d+) (\d+)\.(\d{6}) ([^\n]*)\n/g);
  const listing = new Map<string, FileState>();
  for (const [, inode, born, bornMicros, size, changed, changedMicros, path = ""] of rows) {
    const identity = `${inode}:${Number(`${born}${bornMicros}`)}`;
    const changedAt = Number(`${changed}${changedMicros}`);
    listing.set(path, { identity, size: Number(size), changedAt });
  }
  return listing;
}

/** The file that a path named at the crash. */
interface Version {
  /** In order, since it got this name or last shrank. */
  readonly states: FileState[];
  readonly namedAt: number;
  isWritten: boolean;
}

function lastVersionsOf(sightings: readonly Sighting[]): ReadonlyMap<string, Version> {
  const versions = new Map<string, Version>();
  for (const { path, state, isWritten = false } of sightings) {
    const version = versions.get(path);
    const last = version?.states.at(-1);
    if (state === undefined) versions.delete(path);
    else if (version === undefined || last?.identity !== state.identity)
      versions.set(path, { states: [state], namedAt: state.changedAt, isWritten });
    else {
      if (state.size < last.size) version.states.length = 0;
      version.states.push(state);
      version.isWritten ||= isWritten;
    }
  }
  return versions;
}

/**
 * The rollback journals of SQLite that are back, although they were deleted or replaced. A journal
 * that changed after its last deletion belongs to a transaction that the crash interrupted.
 */
function undoneDeletions(sightings: readonly Sighting[], disk: Listing): readonly UndoneChange[] {
  return [...disk].flatMap(([path, { identity, size, changedAt }]): UndoneChange | [] => {
    if (!isJournal(path) || size === 0) return [];
    const endsIt = ({ path: seen, state, goneAt = 0 }: Sighting): boolean =>
      seen === path && state?.identity !== identity && (state?.changedAt ?? goneAt) > changedAt;
    return sightings.some(endsIt) ? { path, damage: "deletion", changedAt } : [];
  });
}

/** The oldest first. */
export function undoneChanges(sightings: readonly Sighting[], disk: Listing): UndoneChange[] {
  const survivors = new Set([...disk.values()].map(({ identity }) => identity));
  const deletions = undoneDeletions(sightings, disk);
  const changes = [...lastVersionsOf(sightings)].flatMap(([path, version]): UndoneChange | [] => {
    // The next transaction's journal is missing only because the old one has its name.
    if (deletions.some((deletion) => deletion.path === path)) return [];
    const { states, namedAt, isWritten } = version;
    const last = states.at(-1);
    const found = disk.get(path);
    // The disk has a later change, from the crash's last instant or from the new boot.
    if (last === undefined || (found !== undefined && found.changedAt > last.changedAt)) return [];
    if (found?.identity === last.identity) {
      const missing = states.find(({ size }) => size > found.size);
      return missing === undefined ? [] : { path, damage: "data", changedAt: missing.changedAt };
    }
    const hasReplaced = found !== undefined && !isWritten;
    const isRenamed = hasReplaced || survivors.has(last.identity);
    return { path, damage: isRenamed ? "rename" : "name", changedAt: namedAt };
  });
  return [...changes, ...deletions].sort((left, right) => left.changedAt - right.changedAt);
}
