/** Recognizes the error lines of a log. It chooses what to keep and quote, and decides no result. */
import { announcedWaitUs } from "./announced-retry.ts";

const LEVEL = /\b(error|err|fail|fatal|panic|crit(ical)?|emerg|severe|exception|traceback)\b/i;
const SYMPTOM = /\b(failed|refused|timed out|cannot|could not|unable to)\b/i;
/** Such as `TypeError`, `IOException` and `ECONNRESET`. */
const NAME = /[a-z](Error|Exception)\b|\bIO(Error|Exception)\b|\bE(CONN|PIPE|NOSPC|TIMEDOUT|AI_)/;
/** An indented line continues another, as a stack frame or a field of a printed object does. */
const CONTINUATION = /^(\t|\s{2})/;

export function isErrorLine(line: string): boolean {
  if (CONTINUATION.test(line)) return false;
  return (
    LEVEL.test(line) || SYMPTOM.test(line) || NAME.test(line) || announcedWaitUs(line) !== null
  );
}
