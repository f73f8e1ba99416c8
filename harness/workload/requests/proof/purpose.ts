/** Says what one read of a `.http` request file will check, once its proof has shown that. */
import { canShowHalfDone } from "../../../check/durability/atomicity.ts";
import { allowedLossMsOf } from "../../../check/requests/allowances.ts";
import { mentionsIn, USUAL_STATUS, wholeOf } from "../../../check/requests/answers.ts";
import type { Comparison } from "../../../check/requests/comparison.ts";
import { stepOf } from "../../../check/totals/steps.ts";
import { strictOf, type Table, tablesIn } from "../../../check/totals/tables.ts";
import { describeSteps, labelOf, listed } from "../../../check/totals/wording.ts";
import { formatDuration } from "../../../support/input/duration.ts";
import type { Application } from "../sending/application.ts";
import type { Reader } from "../sending/reader.ts";
import type { Read } from "../syntax/request.ts";
import { refusal } from "./transcript.ts";

const LIST = new Intl.ListFormat("en-GB");

function tablesOf({ file, lessons }: Application): readonly Table[] {
  return lessons.totals === undefined ? [] : tablesIn(lessons.totals, file.reads);
}

/** One line for each read, and one more for a read that also has totals. */
export function describePurposes(
  all: readonly Comparison[],
  application: Application,
): readonly string[] {
  const replies = all.filter(({ read }) => read.by !== "total" && read.by !== "rows");
  return application.file.reads.flatMap((read) => [
    ...replies.filter((it) => it.read.name === read.name).map((it) => describePurpose(it, all)),
    ...(read.totals ? [describeTotals(read, all, application)] : []),
  ]);
}

/** @throws HarnessError BAD_REQUESTS if the file has only totals, and writes move none */
export function requirePurpose(reader: Reader, all: readonly Comparison[]): void {
  const { application } = reader;
  const { reads } = application.file;
  const hasOthers =
    reads.some(({ rules }) => rules.length > 1) || all.some(({ read }) => read.by !== "total");
  if (hasOthers || tablesOf(application).some(({ isTouched }) => isTouched) || reader.isClosed())
    return;
  const why = `${reads[0]?.at}: nothing that is counted moves by the same step with each write`;
  const hint =
    "Count the store that the write adds to. If it overwrites a value, read that value back instead. For a slow worker, raise --workload-option drainMs.";
  throw refusal(reader, why, [], hint);
}

/** Writes go one at a time if a request moves some total, and no id shows whether it took effect. */
export function learnTurns(
  application: Application,
  all: readonly Comparison[],
  writeMs: number,
): void {
  const { file, lessons } = application;
  const totals = strictOf(tablesOf(application));
  const promised = all.filter(
    ({ read: { allows, by } }) =>
      !allows?.partial && !allows?.lossMs && !(by === "rows" && allows?.duplicates),
  );
  const isHidden = (_: unknown, index: number): boolean =>
    totals.some((total) => stepOf(total, index) !== stepOf(total, index + 1)) &&
    !promised.some((comparison) => comparison.tellsApart(index + 1));
  if (file.isOnlyTimed || !file.writes.some(isHidden)) return;
  lessons.readsOutages = true;
  lessons.turnMs ??= writeMs;
}

function describeTotals(read: Read, all: readonly Comparison[], application: Application): string {
  const { totals, readsOutages } = application.lessons;
  const byId = all.flatMap(({ read: { source, table } }) =>
    source?.name === read.name ? (table ?? []) : [],
  );
  const rest = tablesOf(application).filter((it) => it.read === read && !byId.includes(it.name));
  const summed = rest.filter(({ isTouched }) => isTouched);
  const uneven = rest.filter((it) => !it.isTouched && it.totals.some(({ steps }) => !steps));
  const clauses = [
    byId.length > 0 &&
      `checks each write's rows in ${listed(byId.map((name) => labelOf({ name })))}`,
    totals && summed.length > 0 && `checks what each write adds: ${describeSteps(summed, totals)}`,
    byId.length + summed.length === 0 && "finds nothing that moves with each write",
    uneven.length > 0 && `${listed(uneven.map(labelOf))} must only lose no rows`,
    readsOutages && "writes go one at a time",
  ];
  return `${read.name} (${read.at}) ${clauses.filter(Boolean).join("; ")}`;
}

/** @param all the file's reads */
function describePurpose(comparison: Comparison, all: readonly Comparison[]): string {
  const { read, showsRemoval, isUnsteady } = comparison;
  const { name, at, by, expects, allows } = read;
  const rules = expects.filter((text) => text !== USUAL_STATUS).join(" and ");
  if (by === "invariant") return `${name} (${at}) checks the invariant ${rules}`;
  if (by === "latest")
    return `${name} (${at}) checks before each write that the last one is there${rules && `, and ${rules}`}; writes go one at a time`;
  const hasId = wholeOf(read).some((answer) => mentionsIn(answer) > 0);
  const isCounted = by !== "reply" && hasId && !isUnsteady && !showsRemoval;
  const kinds = [
    showsRemoval ? "undone" : "lost",
    ...(by !== "reply" && canShowHalfDone(all) ? ["half-done"] : []),
    ...(isCounted && !allows?.duplicates ? ["doubled"] : []),
  ];
  const lossMs = allowedLossMsOf([read]);
  const accepted = lossMs === undefined ? "" : `; it allows a loss of ${formatDuration(lossMs)}`;
  return `${name} (${at}) checks for ${LIST.format(kinds)} writes${rules && `, by ${rules}`}${accepted}`;
}
