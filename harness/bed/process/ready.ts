/** Waits for a node's process to report that it has started, and describes its exit status. */
import { EXIT } from "../../../node/wire/control.ts";
import type { ProcessExit } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import { type Child, lastLines } from "./child.ts";
import { within } from "./deadline.ts";
import { LINE_BYTES_MAX, readLines } from "./lines.ts";
import { START_TIMEOUT } from "./start-timeout.ts";

const READY_LINE = /^ready \{.*\}$/;

/**
 * Waits for the line `ready {…}` on stdout. Further output is drained, and its start is passed to
 * `onStray`.
 * @throws HarnessError PROCESS_NOT_READY on timeout or other output; PROCESS_EXITED on exit
 */
export async function untilReady(
  child: Child,
  withinMs: number,
  onStray: (text: string) => void,
): Promise<void> {
  const { stdout } = child;
  if (stdout === null) throw notReady(child, "its stdout is no pipe");
  const ready = new Promise<void>((resolve, reject) => {
    let isReady = false;
    let isStray = false;
    const onLine = (line: string): void => {
      if (!isReady && READY_LINE.test(line)) {
        isReady = true;
        resolve();
        return;
      }
      if (!isReady) reject(notReady(child, `its first line is "${line.slice(0, 100)}"`));
      if (!isStray) onStray(line.slice(0, 200));
      isStray = true;
    };
    readLines(stdout, onLine, () => {
      reject(notReady(child, `it wrote a line above ${LINE_BYTES_MAX} bytes`));
    });
  });
  const exited = child.ended.then((exit) => {
    const said = lastLines(child.stderrFile);
    const message = `${child.name} ended with ${nameOfExit(exit)} before it was ready: ${said}`;
    throw new HarnessError("PROCESS_EXITED", message, { hint: `Read ${child.stderrFile}.` });
  });
  const late = (): Error => notReady(child, `no ready line within ${withinMs} ms`);
  await within(Promise.race([ready, exited]), withinMs, late);
}

/** For example `status 12 (badFile)` or `SIGKILL`. */
export function nameOfExit({ status, signal }: ProcessExit): string {
  if (signal !== null) return signal;
  const known = Object.entries(EXIT).find(([, value]) => value === status);
  return known === undefined ? `status ${status}` : `status ${status} (${known[0]})`;
}

export function hasDiskFailed({ status }: ProcessExit): boolean {
  return status === EXIT.diskFailed;
}

function notReady(child: Child, why: string): HarnessError {
  return new HarnessError("PROCESS_NOT_READY", `${child.name} is not ready: ${why}`, {
    hint: `Read ${child.stderrFile} and the process's log beside it. On a slow machine, set ${START_TIMEOUT}=2m.`,
  });
}
