/** The usual remedy for a finding of a request file. It names a cause only where there is evidence. */
import type { Case } from "../durability/cases.ts";
import { endedAtOf } from "../durability/loss-age.ts";
import { type FilesFinding, hasDamagedFile } from "../native/lost-files.ts";
import { meets } from "../requests/answers.ts";
import { isStalled } from "../requests/read-state.ts";
import { hasTrace, isMiss, type Reading } from "../requests/readings.ts";
import type { TableRead } from "../requests/tables.ts";
import { lacksOldWrites } from "./lines.ts";
import { type SurvivorFinding, survivorRemedyOf } from "./survivors.ts";

export const REMEDIES = {
  invariant:
    "Change all the values that the invariant relates in one transaction, or repair them when the application starts.",
  retry:
    "Commit the request's key in the same transaction as its effects, and reply to a retry from that record.",
  repeated:
    "If work that a crash interrupts is repeated, make it idempotent: give its effect a unique key, or commit it together with its mark as done.",
  transaction:
    "Commit all parts of the write in one transaction. If they are in several stores, record the intent first, and finish or undo it at the start.",
  stalled:
    "A new write does not become whole either, so check that the worker restarts, reconnects and takes over its old locks.",
  oldest:
    "The oldest rows are among the missing ones, as after a cleanup, or in a cache or an unlogged table. If they matter, keep them in a durable table.",
  otherRows:
    "The run does not show what has removed them. If they matter, keep them in a durable table.",
  unexplained:
    "Reply only after the write is committed and synced to disk. The replies do not show where it was lost.",
} as const;

/** A half-done write has many causes, so it needs a damaged file of its own. */
export function isExplainedBy(
  files: FilesFinding,
  { check, write }: Pick<Case, "check" | "write">,
): boolean {
  const { attempts, id } = write;
  const [from, to] = [attempts[0]?.invokedAt ?? 0, Math.max(...attempts.map(endedAtOf))];
  return check === "durability" || hasDamagedFile(files, { id, from, to });
}

/** The read misses this write, and also one that it has shown before the faults. */
function hasForgotten(reading: Reading): boolean {
  return reading.fate === "absent" && !reading.comparison.showsRemoval && lacksOldWrites(reading);
}

function forgetfulRemedyOf({ name, service, table }: TableRead): string {
  const evidence = `Before the faults, "${name}" showed writes that it no longer shows`;
  if (table !== undefined) return `${evidence}. ${REMEDIES.oldest}`;
  if (service === undefined)
    return `${evidence}, so the store behind it has lost them. Keep its data in a volume, and commit each write before the reply.`;
  return `${evidence}, so ${service} or its store has lost them. Keep its data in a volume. If it only catches what the application sends, such as mail, leave it outside the guest.`;
}

/** The reply shows a state in which the write's work has stopped. */
function isUnfinished({ fate, answer, damage }: Reading): boolean {
  return fate === "half-done" && (!meets(answer) || damage.every(({ kind }) => kind === "changed"));
}

/** @param unmirrored says that lost writes were acknowledged while nothing reached the mirror */
export function remedyFor(
  { check, write }: Case,
  files: FilesFinding | undefined,
  survivor?: SurvivorFinding,
  unmirrored?: string,
): string {
  const { readings } = write;
  const isDestroyed = readings.some((it) => it.isDestroyed && lacksOldWrites(it));
  if (check === "retries")
    return "Let a lock expire, or release the locks of interrupted writes when the application starts. A client can then complete its write.";
  if (check === "duplicates") return write.isRetried ? REMEDIES.retry : REMEDIES.repeated;
  if (readings.some((it) => isMiss(it) && isStalled(it.comparison))) return REMEDIES.stalled;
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
  if (isDestroyed)
    return "Writes from before the faults cannot be read either, and a new one can. Look for state that each start makes again, such as a key.";
  if (readings.some((it) => it.fate === "half-done" && lacksOldWrites(it)))
    return "Writes from before the faults have changed too, so look at what a start or a timer does to stored data. For slow work, raise --workload-option drainMs.";
  const breaksRule = readings.some(isUnfinished);
  if (check === "atomicity")
    return breaksRule
      ? "Finish or undo interrupted writes when the application starts."
      : REMEDIES.transaction;
  if (hasErrors) return survivorRemedyOf(survivor);
  if (readings.some(hasTrace))
    return "The write is stored, but not as a whole one is. Commit all its parts, or a job for them, before the reply, and take up unfinished jobs at the start.";
  if (survivor !== undefined) return survivorRemedyOf(survivor);
  return unmirrored ?? REMEDIES.unexplained;
}
