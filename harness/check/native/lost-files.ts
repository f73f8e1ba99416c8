/**
 * Finds the files that explain a compose guest's lost writes, and the remedy.
 *
 * Every crash undoes the changes that were being synced at that instant, also in a correct server.
 * A change therefore counts only if the server acknowledged a write while leaving it unsynced.
 */
import { eventsNamed } from "../../record/events.ts";
import type { Damage, FileDamage } from "../../record/members.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import { escapeControls } from "../../support/input/escape.ts";
import type { AcknowledgedWrite } from "../durability/read-back.ts";
import { groupBy } from "../shared/stats.ts";
import { counted } from "../shared/wording.ts";
import { SQLITE_ADVICE, type UnflushedStore, unflushedStores } from "./unflushed.ts";

export interface DamagedFile extends FileDamage {
  /** For a file outside the volumes, the name of its member. */
  readonly volume: string;
  readonly members: readonly string[];
  readonly isLayer: boolean;
}

export interface FilesFinding {
  /** Once for each crash that damaged it. */
  readonly files: readonly DamagedFile[];
  /** All that the crashes damaged in the same places, with the files of unacknowledged writes. */
  readonly neighbours: readonly FileDamage[];
  /** The files, and the known stores that had no flush during lost writes, in sentences. */
  readonly evidence: string;
  readonly advice: string;
}

const MISSING: Readonly<Record<Damage, string>> = {
  data: "the data of",
  name: "the name of",
  rename: "the rename to",
  deletion: "the deletion of",
};

const JOURNAL_ADVICE =
  "SQLite commits by deleting that journal, and undoes the commit if it is back. Set PRAGMA synchronous=EXTRA, or journal_mode=WAL with synchronous=FULL";
/** Linux takes a file's time from its last timer tick, which may be this long ago. */
const TICK_US = 10_000;

const isLost = ({ outcome }: AcknowledgedWrite): boolean => outcome.kind === "lost";
const isSqliteLog = ({ path }: FileDamage): boolean => path.endsWith("-wal");
const distinct = <Item>(items: readonly Item[]): readonly Item[] => [...new Set(items)];

/** A file may explain a loss if its change came before the reply to a write that its crash lost. */
function unsyncedFilesIn(
  events: readonly RunEvent[],
  writes: readonly AcknowledgedWrite[],
): readonly { readonly file: DamagedFile; readonly mayExplainLoss: boolean }[] {
  const boots = eventsNamed(events, "guest-mounted");
  return eventsNamed(events, "files-damaged").flatMap((event) => {
    const { volume = "", members = [], isLayer = false, files = [], rebootAtUs = 0 } = event;
    const bootAt = boots.findLast(({ at }) => at < rebootAtUs)?.at ?? 0;
    const acked = writes.filter(({ ackedAt }) => ackedAt > bootAt && ackedAt < rebootAtUs);
    const lastSentAt = acked.reduce((last, it) => Math.max(last, it.operation.invokedAt), 0);
    const lostAt = acked.filter(isLost).map(({ ackedAt }) => ackedAt);
    lostAt.sort((left, right) => left - right);
    // The next sync of any file also commits a rename or a deletion, so no later write could show it.
    const shown = files.filter(
      ({ damage, changedAtUs }) =>
        changedAtUs < lastSentAt ||
        ((damage === "rename" || damage === "deletion") && changedAtUs < (lostAt[0] ?? 0)),
    );
    const lastAckedAt = acked.reduce((last, { ackedAt }) => Math.max(last, ackedAt), 0);
    return files.flatMap((file) => {
      // A server that left one file unsynced did the same with those of its last writes.
      const isAlike =
        file.changedAtUs < lastAckedAt && shown.some((it) => it.damage === file.damage);
      if (!isAlike) return [];
      const damaged: DamagedFile = { ...file, volume, members, isLayer };
      return { file: damaged, mayExplainLoss: file.changedAtUs < (lostAt.at(-1) ?? 0) };
    });
  });
}

/** Undefined unless writes were lost, and the record shows that a missing sync is the cause. */
export function filesFindingOf(
  events: readonly RunEvent[],
  writes: readonly AcknowledgedWrite[],
): FilesFinding | undefined {
  const suspects = unsyncedFilesIn(events, writes).flatMap(({ file, mayExplainLoss }) =>
    mayExplainLoss ? file : [],
  );
  return findingFrom(events, suspects, writes.filter(isLost));
}

/** @param maybeLost the lost writes, or all that may be among them */
function findingFrom(
  events: readonly RunEvent[],
  suspects: readonly DamagedFile[],
  maybeLost: readonly AcknowledgedWrite[],
): FilesFinding | undefined {
  const inVolumes = suspects.filter(({ isLayer }) => !isLayer);
  const named = new Set(inVolumes.filter(isSqliteLog).map(({ volume }) => volume));
  const stores = unflushedStores(events, maybeLost).filter(({ volume }) => !named.has(volume));
  // Outside the volumes, most files are logs and caches.
  const files = inVolumes.length + stores.length > 0 ? inVolumes : suspects;
  if (files.length + stores.length === 0) return undefined;
  const noun = maybeLost.every(isLost) ? "lost write" : "write";
  const evidence = [...describeFiles(files), ...stores.map((store) => describeStore(store, noun))];
  const advice = distinct([...adviceFor(files), ...stores.map((store) => store.advice)]);
  const neighbours = eventsNamed(events, "files-damaged")
    .filter(({ volume, isLayer = false }) =>
      files.some((file) => file.volume === volume && file.isLayer === isLayer),
    )
    .flatMap((event) => event.files ?? []);
  return {
    files,
    neighbours,
    evidence: escapeControls(`${evidence.join(". ")}.`),
    advice: `${advice.join(". ")}.`,
  };
}

/** The same for a loss that only a total shows, in which any of the writes may be among the lost. */
export function suspectFilesOf(
  events: readonly RunEvent[],
  writes: readonly AcknowledgedWrite[],
): FilesFinding | undefined {
  const suspects = unsyncedFilesIn(events, writes).map(({ file }) => file);
  return findingFrom(events, suspects, writes);
}

/** Whether a write, acknowledged or not, has left a file unsynced where others were lost that way. */
export function hasDamagedFile(
  { neighbours }: FilesFinding,
  { id, from, to }: { readonly id: string; readonly from: Micros; readonly to: Micros },
): boolean {
  return neighbours.some(
    ({ path, changedAtUs }) =>
      path.includes(id) || (changedAtUs >= from - TICK_US && changedAtUs <= to),
  );
}

function placeOf({ volume, members, isLayer }: DamagedFile): string {
  return isLayer ? `the container of ${volume}` : `the volume ${volume} of ${members.join(", ")}`;
}

function describeFiles(files: readonly DamagedFile[]): readonly string[] {
  return [...groupBy(files, placeOf)].map(([place, own]) => {
    const kinds = Object.entries(MISSING).flatMap(([damage, words]) => {
      const ofKind = own.filter((file) => file.damage === damage);
      const logs = distinct(ofKind.filter(isSqliteLog).map(({ path }) => path));
      const others = distinct(ofKind.filter((file) => !isSqliteLog(file)).map(({ path }) => path));
      const all = [...logs, ...others];
      const shown = all.slice(0, 2);
      const more = all.length - shown.length;
      if (all.length === 0) return [];
      return more === 0
        ? `${words} ${shown.join(" and ")}`
        : `${words} ${shown.join(", ")} and ${counted(more, "more file")}`;
    });
    return `After the crash, ${place} lacked ${kinds.join("; ")}`;
  });
}

function describeStore({ volume, members, count }: UnflushedStore, noun: string): string {
  const during = counted(count, `${noun} was`, `${noun}s were`);
  return `The volume ${volume} of ${members.join(", ")} had no flush while ${during} acknowledged`;
}

function adviceFor(files: readonly DamagedFile[]): readonly string[] {
  const plain = files.filter((file) => !isSqliteLog(file) && file.damage !== "deletion");
  const ofFiles = plain.every(({ damage }) => damage === "rename")
    ? "Before the reply, fsync the folder after the rename, and the file before it"
    : "Before the reply, fsync each file and its folder";
  return [
    ...(files.some(isSqliteLog) ? [SQLITE_ADVICE] : []),
    ...(files.some(({ damage }) => damage === "deletion") ? [JOURNAL_ADVICE] : []),
    ...(plain.length > 0 ? [ofFiles] : []),
  ];
}

/**
 * No read may cover these files, so they are named whatever the verdict.
 * @param finding its volumes have been named already
 */
export function describeLostFiles(
  events: readonly RunEvent[],
  writes: readonly AcknowledgedWrite[],
  finding?: FilesFinding,
): readonly string[] {
  const gone = unsyncedFilesIn(events, writes).flatMap(({ file }) =>
    file.isGone && !file.isLayer ? file : [],
  );
  const losses = gone.filter(
    ({ volume }) => finding?.files.some((file) => file.volume === volume) !== true,
  );
  const warnings = [...groupBy(losses, ({ volume }) => volume)].map(([name, own]) => {
    const { members = [], path: example = "" } = own[0] ?? {};
    return escapeControls(
      `The failover lost or emptied at least ${counted(own.length, "file")} written under load to the volume ${name} of ${members.join(", ")}, such as ${example}. If they matter, add a read for them to the request file, and fsync each file and its folder before the reply.`,
    );
  });
  if (eventsNamed(events, "files-not-listed").length > 0)
    warnings.push(
      "The guest's changed files were too many to list, or took too long, so a failover may have lost some unnoticed.",
    );
  if (eventsNamed(events, "written-back").some(({ isDone }) => isDone !== true))
    warnings.push(
      "The guest's start-up writes could not be written back before a fault, so they were at risk too.",
    );
  return warnings;
}
