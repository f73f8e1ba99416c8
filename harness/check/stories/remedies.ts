/** The usual remedy for a finding of a request file, and the `@allow` line that would accept it. */
import type { ReadDescription } from "../../record/request-details.ts";
import type { Story } from "../../record/story.ts";
import type { Case } from "../durability/cases.ts";
import { endedAtOf } from "../durability/loss-age.ts";
import { type FilesFinding, hasDamagedFile } from "../native/lost-files.ts";
import { allowLineFor, isWhollyAbsent } from "../requests/allowances.ts";
import { meets, showsWrite } from "../requests/answers.ts";
import type { Finding } from "../requests/comparison.ts";
import { isStalled } from "../requests/read-state.ts";
import { isDoubled, isMiss, isThere, type Reading } from "../requests/readings.ts";
import { type SurvivorFinding, survivorRemedyOf } from "./survivors.ts";

export const INVARIANT_REMEDY =
  "Change all the values that the invariant relates in one transaction, or repair them when the application starts.";

/** A half-done write has many causes, so it needs a damaged file of its own. */
function isExplainedBy(
  files: FilesFinding,
  { check, write }: Pick<Case, "check" | "write">,
): boolean {
  const { attempts, id } = write;
  const [from, to] = [attempts[0]?.invokedAt ?? 0, Math.max(...attempts.map(endedAtOf))];
  return check === "durability" || hasDamagedFile(files, { id, from, to });
}

/** The read misses this write, and also one that it has shown before the faults. */
function hasForgotten({ fate, read, comparison }: Reading): boolean {
  const isAbsent = (answer: Reading["answer"]): boolean =>
    comparison.findingOf(answer).fate === "absent";
  return fate === "absent" && !comparison.showsRemoval && read.controls.proven.some(isAbsent);
}

function forgetfulRemedyOf({ name, service }: ReadDescription): string {
  const evidence = `Before the faults, "${name}" showed writes that it no longer shows`;
  if (service === undefined)
    return `${evidence}, so the store behind it has lost them. Keep its data in a volume, and commit each write before the reply.`;
  return `${evidence}, so ${service} or its store has lost them. Keep its data in a volume. If it only catches what the application sends, such as mail, leave it outside the guest.`;
}

/** The reply shows a state in which the write's work has stopped. */
function isUnfinished({ fate, answer, damage }: Reading): boolean {
  return fate === "half-done" && (!meets(answer) || damage.some(({ kind }) => kind === "stage"));
}

/** Only `files` is evidence of a missing sync, so no other remedy advises one. */
export function remedyFor(
  { check, write }: Case,
  files: FilesFinding | undefined,
  survivor?: SurvivorFinding,
): string {
  const { readings } = write;
  if (check === "retries")
    return "Let a lock expire, or release the locks of interrupted writes when the application starts. A client can then complete its write.";
  if (check === "duplicates")
    return write.isRetried
      ? "Commit the request's key in the same transaction as its effects, and reply to a retry from that record."
      : "Work that a crash interrupts is repeated, so make it idempotent: give its effect a unique key, or commit it together with its mark as done.";
  if (readings.some((it) => isMiss(it) && isStalled(it.comparison)))
    return "A new write does not become whole either, so check that the worker restarts, reconnects and takes over its old locks.";
  const forgetful = readings.find(hasForgotten);
  const ofFiles =
    files !== undefined && isExplainedBy(files, { check, write })
      ? `${files.evidence} ${files.advice}`
      : undefined;
  // The service that takes the writes has its own remedy if the crash took its files.
  if (forgetful !== undefined && (ofFiles === undefined || forgetful.read.service !== undefined))
    return [forgetfulRemedyOf(forgetful.read), ofFiles ?? []].flat().join(" ");
  // A crash damages some file in any busy store, so a survivor's errors may be the real cause.
  const hasErrors = check === "durability" && survivor?.errors !== undefined;
  if (ofFiles !== undefined)
    return hasErrors ? `${ofFiles} ${survivorRemedyOf(survivor)}` : ofFiles;
  const breaksRule = readings.some(isUnfinished);
  if (check === "atomicity")
    return breaksRule
      ? "Finish or undo interrupted writes when the application starts."
      : "Commit all parts of the write in one transaction. If they are in several stores, record the intent first, and finish or undo it at the start.";
  if (hasErrors) return survivorRemedyOf(survivor);
  if (breaksRule || readings.some(isThere))
    return "The write is stored, but its follow-up work is not. Commit that work, or a job for it, with the write, and take up unfinished jobs at the start.";
  if (readings.some(({ fate }) => fate === "half-done"))
    return "Commit all parts of the write in one transaction, before the reply.";
  if (survivor !== undefined) return survivorRemedyOf(survivor);
  return "Reply only after the write is committed. The run does not show where it was lost, so look for a buffer or a queue in memory.";
}

function hasPart({ fate }: Finding): boolean {
  return fate !== "absent" && fate !== "unread";
}

/** Undefined if no line would settle the check. */
export function allowFor(
  example: Case,
  all: readonly Case[],
  reads: readonly ReadDescription[],
  files: FilesFinding | undefined,
  isUndone: boolean,
): Story["allow"] {
  const { check } = example;
  if (check === "retries") return undefined;
  const own = all.filter((it) => it.check === check);
  const placesOf = (cases: readonly Case[], isWrong = isMiss): readonly string[] =>
    reads
      .filter((read) =>
        cases.some(({ write }) => write.readings.some((it) => it.read === read && isWrong(it))),
      )
      .map(({ name, at }) => `${name} (${at})`);
  if (check === "duplicates")
    return {
      line: "# @allow duplicates",
      above: placesOf(own, isDoubled),
    };
  // Unless it comes from a loss, the reads that keep a part of it are the exception.
  if (check === "atomicity" && !(files && isExplainedBy(files, example)))
    return isUndone ? undefined : { line: "# @allow partial", above: placesOf(own, hasPart) };
  const missing = new Set(
    own.flatMap(({ write }) => write.readings.filter(isMiss).map(({ comparison }) => comparison)),
  );
  const keepsOldWrites = (read: ReadDescription): boolean => {
    const oldest =
      read.by === "latest" ? Object.values(read.answers).slice(0, 1) : read.controls.proven;
    return oldest.length === 0 || oldest.some((it) => showsWrite(it, read));
  };
  const isOfCrashes = [...missing].every((it) => keepsOldWrites(it.read) && !isStalled(it));
  if (!isOfCrashes || own.some(({ ageMs }) => ageMs === undefined)) return undefined;
  const line = allowLineFor(own.reduce((oldest, { ageMs = 0 }) => Math.max(oldest, ageMs), 0));
  // Linux writes each file back by itself, so the next crash may leave a part of such a write.
  const isInSeveralFiles = new Set(files?.files.map(({ path }) => path)).size > 1;
  const isWhole =
    !isInSeveralFiles &&
    (isUndone || own.every(({ write }) => write.readings.every(isWhollyAbsent)));
  return line === undefined ? undefined : { line, above: isWhole ? ["the write"] : placesOf(own) };
}
