import { spawnSync } from "node:child_process";
import { readOrEmpty } from "../../support/read-or-empty.ts";

/** Whether SIGSTOP has taken effect; false after the exit. */
export function isStopped(pid: number): boolean {
  if (process.platform !== "linux") {
    const { stdout } = spawnSync("/bin/ps", ["-o", "stat=", "-p", String(pid)]);
    return String(stdout).trim().startsWith("T");
  }
  const text = readOrEmpty(`/proc/${pid}/stat`);
  // The process name before the state may contain any character, including a parenthesis.
  return text[text.lastIndexOf(")") + 2] === "T";
}
