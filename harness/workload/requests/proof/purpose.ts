/** Says what one read of a `.http` request file will check, once its proof has shown that. */
import { canShowHalfDone } from "../../../check/durability/atomicity.ts";
import { allowedLossMsOf } from "../../../check/requests/allowances.ts";
import { mentionsIn, USUAL_STATUS } from "../../../check/requests/answers.ts";
import type { Comparison } from "../../../check/requests/comparison.ts";
import { formatDuration } from "../../../support/input/duration.ts";

const LIST = new Intl.ListFormat("en-GB");

/** @param all the file's reads */
export function describePurpose(comparison: Comparison, all: readonly Comparison[]): string {
  const { read, showsRemoval, isUnsteady } = comparison;
  const { name, at, by, expects, allows, proof } = read;
  const rules = expects.filter((text) => text !== USUAL_STATUS).join(" and ");
  if (by === "invariant") return `${name} (${at}) checks the invariant ${rules}`;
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
