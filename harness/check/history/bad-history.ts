/** The error for a history file that cannot be read, with the file's name and line. */
import { HarnessError } from "../../support/errors.ts";

export function badHistory(name: string, line: number | null, why: string): HarnessError {
  return new HarnessError("BAD_RECORD", `${line === null ? name : `${name}:${line}`}: ${why}`, {
    hint: "See docs/reference/check.md for the formats and limits of a history.",
  });
}
