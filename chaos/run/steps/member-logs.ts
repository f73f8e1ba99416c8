/** Quotes one member of a compose guest from the log that all members share. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { isErrorLine } from "../../../harness/check/logs/error-lines.ts";
import { guestHostOf } from "../../../harness/check/shared/events.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { hideSecrets } from "../../../harness/support/secrets.ts";

const LINES_MAX = 3;
/** Enough to reach the error above a stack trace. */
const LINES_SEARCHED = 100;
const LENGTH_MAX = 240;

/**
 * The last error and the last line of the member, or without an error its last distinct lines. The
 * supervisor's lines about it count too.
 * @param member null if it is the only one, whose lines have no prefix
 */
export function lastLinesOf(rig: Rig, source: string, member: string | null): readonly string[] {
  const prefixes = member === null ? [""] : [`${member} | `, `faultline: ${member}: `];
  const lines = readLog(rig, source)
    .split("\n")
    .flatMap((line) => {
      const prefix = prefixes.find((one) => line.startsWith(one));
      return prefix === undefined ? [] : line.slice(prefix.length);
    })
    .slice(-LINES_SEARCHED)
    .map((line) => hideSecrets(stripVTControlCharacters(line)))
    .filter((line) => line.trim() !== "");
  const error = lines.findLast(isErrorLine);
  const chosen = error === undefined ? lines.slice(-LINES_MAX) : [error, ...lines.slice(-1)];
  return [...new Set(chosen.map((line) => line.trim().slice(0, LENGTH_MAX)))];
}

function readLog({ real }: Rig, source: string): string {
  if (real === undefined) return "";
  try {
    return readFileSync(join(real.runDir, `${guestHostOf(source)}.guest.log`), "utf8");
  } catch {
    // A guest that has logged nothing has no file.
    return "";
  }
}
