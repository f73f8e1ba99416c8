/** Turns the error that ended a command into a message on stderr and an exit status. */

import { HarnessError } from "../../../harness/support/errors.ts";
import { escapeLines } from "../../../harness/support/input/escape.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { wrapMessage } from "../../../reports/support/screen.ts";
import { type Shell, STATUS } from "./shell.ts";

/** Prints an error with its code and hint. Returns the exit status. */
export function reportFailure(error: unknown, shell: Pick<Shell, "err" | "errScreen">): number {
  const print = (code: string, message: string, hint: string): void =>
    shell.err(
      wrapMessage(escapeLines(`error [${code}]: ${message}\nhint: ${hint}\n`), shell.errScreen),
    );
  if (error instanceof UsageError) {
    print("USAGE", error.message, error.hint);
    return STATUS.usage;
  }
  if (error instanceof HarnessError) {
    print(error.code, error.message, error.hint);
    // A mistake in a file that was named on the command line, found before anything is started.
    return ["BAD_SCENARIO", "BAD_REQUESTS"].includes(error.code) ? STATUS.usage : STATUS.crashed;
  }
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  print("INTERNAL", text, "This is a bug in Faultline. Please report it.");
  return STATUS.crashed;
}
