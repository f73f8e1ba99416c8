/** The versions of the stored formats. `upgrade/` brings each lower version up to these. */
import { HarnessError } from "../support/errors.ts";

export const HISTORY_SCHEMA = 3;
export const EVENTS_SCHEMA = 2;
export const SWEEP_SCHEMA = 2;
export const VERDICT_SCHEMA = 2;
export const SUMMARY_SCHEMA = 2;

/** A reader that tolerates damage must not take this for damage. */
export class NewerFileError extends HarnessError {
  constructor(place: string, stated: number, current: number) {
    const why = `"schema" is ${stated}, so a newer release of Faultline wrote it`;
    const hint = `Upgrade Faultline. This release reads such files up to schema ${current}.`;
    super("BAD_RECORD", `${place}: ${why}`, { hint });
  }
}

/** For a command that leaves unreadable files out. Undefined unless the file is a newer one. */
export function upgradeHintOf(error: unknown): string | undefined {
  if (error instanceof NewerFileError) return error.hint;
  return error instanceof Error ? upgradeHintOf(error.cause) : undefined;
}

/**
 * @param place the file, and the line if it has lines
 * @returns the version that a file states
 * @throws HarnessError BAD_RECORD if it is none, or is above `current`
 */
export function knownSchema(stated: unknown, current: number, place: string): number {
  if (typeof stated !== "number" || !Number.isSafeInteger(stated) || stated < 1) {
    const found = stated === undefined ? "missing" : JSON.stringify(stated);
    throw new HarnessError("BAD_RECORD", `${place}: "schema" is ${found}, expected ${current}`, {
      hint: "Compare the file with docs/reference/record.md.",
    });
  }
  if (stated <= current) return stated;
  throw new NewerFileError(place, stated, current);
}
