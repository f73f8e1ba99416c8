/** Checks that clients receive only replies to their commands, with no repeated or stray bytes. */
import type { CheckResult, HistoryLine } from "../../record/types.ts";
import { notJudged } from "../verdict.ts";

/** The prefix of the error that a client records for a reply that does not match its command. */
const BAD_REPLY = "BAD_REPLY";

export function checkReplies(lines: readonly HistoryLine[]): CheckResult {
  const name = "replies";
  const ends = lines.filter(({ type }) => type === "ok" || type === "fail" || type === "info");
  if (ends.length === 0) return notJudged(name, "no command ended");
  const unexpected = lines.find((line) => line.type === "info" && line.error.startsWith(BAD_REPLY));
  if (unexpected?.type !== "info")
    return { name, verdict: "pass", why: `${ends.length} commands, no unexpected reply` };
  const when = (unexpected.at / 1_000).toFixed(3);
  const why = `operation ${unexpected.op} ended at ${when} ms with ${unexpected.error}`;
  return { name, verdict: "fail", why };
}
