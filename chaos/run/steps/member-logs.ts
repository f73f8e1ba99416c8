/** Quotes one member of a compose guest from the log that all members share. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { guestHostOf } from "../../../harness/check/shared/events.ts";
import type { Rig } from "../../../harness/rig/rig.ts";

const LINES_MAX = 3;
const LENGTH_MAX = 240;

/**
 * The last distinct lines of the member, and of the supervisor about it.
 * @param member null if it is the only one, whose lines have no prefix
 */
export function lastLinesOf(rig: Rig, source: string, member: string | null): readonly string[] {
  const prefixes = member === null ? [""] : [`${member} | `, `faultline: ${member}: `];
  const lines = readLog(rig, source)
    .split("\n")
    .flatMap((line) => {
      const prefix = prefixes.find((one) => line.startsWith(one));
      return prefix === undefined ? [] : line.slice(prefix.length, prefix.length + LENGTH_MAX);
    })
    .map((line) => stripVTControlCharacters(line).trim())
    .filter((line) => line !== "");
  return [...new Set(lines.slice(-LINES_MAX))];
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
