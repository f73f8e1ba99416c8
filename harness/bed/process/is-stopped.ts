import { readFileSync } from "node:fs";

/** Whether SIGSTOP has taken effect; false where there is no /proc. */
export function isStopped(pid: number): boolean {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, "utf8");
    // The process name before the state may contain any character, including a parenthesis.
    return text[text.lastIndexOf(")") + 2] === "T";
  } catch {
    // The process has exited, or this system has no /proc.
    return false;
  }
}
