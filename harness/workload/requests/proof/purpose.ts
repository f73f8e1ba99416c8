/** Says what one read of a `.http` request file will check, once its proof has shown that. */
import { canShowHalfDone } from "../../../check/durability/atomicity.ts";
import { allowedLossMsOf } from "../../../check/requests/allowances.ts";
import { mentionsIn, USUAL_STATUS } from "../../../check/requests/answers.ts";
import type { Comparison } from "../../../check/requests/comparison.ts";
import { type TotalsRead, totalsOf } from "../../../check/totals/behaviour.ts";
import { onlyChanged } from "../../../check/totals/periods.ts";
import { describeSteps, namesOf } from "../../../check/totals/wording.ts";
import type { RecordedTotals } from "../../../record/totals.ts";
import { formatDuration } from "../../../support/input/duration.ts";
import type { Application } from "../sending/application.ts";
import type { Reader } from "../sending/reader.ts";
import { refusal } from "./transcript.ts";

const LIST = new Intl.ListFormat("en-GB");

/** One line for each read, and one more for a read that also has totals. */
export function describePurposes(
  all: readonly Comparison[],
  { file, lessons }: Application,
): readonly string[] {
  return all.flatMap((comparison) => [
    ...(comparison.read.by === "total" ? [] : [describePurpose(comparison, all)]),
    ...(comparison.read.totals && lessons.totals
      ? [describeTotals(comparison.read, lessons.totals, file.reads)]
      : []),
  ]);
}

/** @throws HarnessError BAD_REQUESTS if the file has only counts, and writes add to none */
export function requirePurpose(reader: Reader, all: readonly Comparison[]): void {
  const { file, lessons } = reader.application;
  const totals = lessons.totals === undefined ? [] : totalsOf(lessons.totals, file.reads);
  const isIdle = all.every(({ read }) => read.by === "total") && totals.every((it) => !it.step);
  if (!isIdle || reader.isClosed()) return;
  const why = `${file.reads[0]?.at}: nothing that is counted grows by the same step with each write`;
  const hint =
    "Count the store that the write adds to. If it changes a value in place, read that value back instead. For a slow worker, raise --workload-option drainMs.";
  throw refusal(reader, why, [], hint);
}

function describeTotals(
  read: TotalsRead,
  recorded: RecordedTotals,
  reads: readonly TotalsRead[],
): string {
  const all = totalsOf(onlyChanged(recorded), reads);
  const own = all.filter((total) => total.read === read.name);
  const kept = own.filter(({ step }) => step !== undefined);
  const others = own.filter(({ step }) => step === undefined);
  const checks =
    kept.length === 0
      ? "finds nothing that grows with each write"
      : `checks what each write adds: ${describeSteps(kept, all)}`;
  const verb = others.length === 1 ? "changes otherwise, and is" : "change otherwise, and are";
  const left = others.length === 0 ? "" : `; ${namesOf(others, all)} ${verb} not checked`;
  return `${read.name} (${read.at}) ${checks}${left}`;
}

/** @param all the file's reads */
function describePurpose(comparison: Comparison, all: readonly Comparison[]): string {
  const { read, showsRemoval, isUnsteady } = comparison;
  const { name, at, by, expects, allows, proof } = read;
  const rules = expects.filter((text) => text !== USUAL_STATUS).join(" and ");
  if (by === "invariant") return `${name} (${at}) checks the invariant ${rules}`;
  if (by === "latest")
    return `${name} (${at}) checks before each write that the last one is there${rules && `, and ${rules}`}; writes go one at a time`;
  const hasId = proof.whole.some((answer) => mentionsIn(answer) > 0);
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
