/** Says what one read of a `.http` request file will check, once its proof has shown that. */
import { canShowHalfDone } from "../../../check/durability/atomicity.ts";
import { allowedLossMsOf } from "../../../check/requests/allowances.ts";
import { isDeletion, USUAL_STATUS, wholeRangeOf } from "../../../check/requests/showing.ts";
import type { ReadDescription } from "../../../record/request-details.ts";
import { formatDuration } from "../../../support/input/duration.ts";

const LIST = new Intl.ListFormat("en-GB");

/** @param all the file's reads */
export function describePurpose(read: ReadDescription, all: readonly ReadDescription[]): string {
  const { name, at, by, expects = [], allows } = read;
  const rules = expects.filter((text) => text !== USUAL_STATUS).join(" and ");
  if (by === "invariant") return `${name} (${at}) checks the invariant ${rules}`;
  const { least, most } = wholeRangeOf(read);
  const isCounted = by !== "reply" && least > 0 && Number.isFinite(most) && !isDeletion(read);
  const kinds = [
    isDeletion(read) ? "undone" : "lost",
    ...(by !== "reply" && canShowHalfDone(all) ? ["half-done"] : []),
    ...(isCounted && !allows?.duplicates ? ["doubled"] : []),
  ];
  const lossMs = allowedLossMsOf([read]);
  const accepted = lossMs === undefined ? "" : `; it allows a loss of ${formatDuration(lossMs)}`;
  return `${name} (${at}) checks for ${LIST.format(kinds)} writes${rules && `, by ${rules}`}${accepted}`;
}
