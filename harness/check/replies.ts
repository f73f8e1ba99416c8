/** Checks that clients receive only replies to their commands, with no repeated or stray bytes. */
import type { CheckResult, HistoryLine } from "../record/types.ts";
import { notJudged } from "./verdict.ts";

/** As clients name it (harness/workload/choice.ts, connection.ts). */
const STRANGE = "BAD_REPLY";

export function checkReplies(lines: readonly HistoryLine[]): CheckResult {
  const name = "replies";
  const ends = lines.filter(({ type }) => type === "ok" || type === "fail" || type === "info");
  if (ends.length === 0) return notJudged(name, "no command ended");
  const strange = lines.find((line) => line.type === "info" && line.error.startsWith(STRANGE));
  if (strange?.type !== "info")
    return { name, verdict: "pass", why: `${ends.length} commands, no unexpected reply` };
  const when = (strange.at / 1_000).toFixed(3);
  const why = `operation ${strange.op} ended at ${when} ms with ${strange.error}`;
  return { name, verdict: "fail", why };
}
