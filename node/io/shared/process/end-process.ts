/**
 * Fatal errors of a node's process. Code throws `EndProcess`, and node/main.ts exits with its
 * status.
 */
import type { ExitName } from "../../../wire/control.ts";

/** A fatal error with a known cause. The process exits with the status that `exit` names. */
export class EndProcess extends Error {
  override readonly name = "EndProcess";
  readonly exit: ExitName;

  constructor(exit: ExitName, message: string, cause?: unknown) {
    super(message, { cause });
    this.exit = exit;
  }
}

/** The `code` of a system error, or the text of any other error. */
export function codeOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return "code" in error && typeof error.code === "string" ? error.code : error.message;
}
