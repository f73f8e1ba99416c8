import { readOrEmpty } from "../../support/read-or-empty.ts";

/** Whether SIGSTOP has taken effect; false after the exit, and where there is no /proc. */
export function isStopped(pid: number): boolean {
  const text = readOrEmpty(`/proc/${pid}/stat`);
  // The process name before the state may contain any character, including a parenthesis.
  return text[text.lastIndexOf(")") + 2] === "T";
}
