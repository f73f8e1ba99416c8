import { readFileSync } from "node:fs";

/** Whether SIGSTOP has taken effect; false where there is no /proc. */
export function isStopped(pid: number): boolean {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, "utf8");
    // The name before it may hold anything, a parenthesis too.
    return text[text.lastIndexOf(")") + 2] === "T";
  } catch {
    // It ended, or this system has no such file.
    return false;
  }
}
