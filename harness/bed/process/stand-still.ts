/**
 * Pauses a process with SIGSTOP, while the kernel keeps running.
 *
 * A node exits on EOF on its stdin, which means that the harness is gone. A stopped process cannot
 * see that, so a watcher is started first. At EOF on its own pipe, the watcher kills the process.
 * On `go` it exits without killing. `go` is sent as soon as the process exits, before its pid can
 * be reused.
 */

import { HarnessError } from "../../support/errors.ts";
import { type Child, spawnChild, waitForEnd } from "./child.ts";
import { poll } from "./deadline.ts";
import { isStopped } from "./is-stopped.ts";

const SCRIPT = `while read -r word; do [ "$word" = go ] && exit 0; done
kill -s KILL -- "-$0"`;
/** A signal is delivered within microseconds. The deadline covers a completely stalled machine. */
const STAND_DEADLINE_MS = 1_000;
const STAND_POLL_MS = 1;
const WATCHER_DEADLINE_MS = 2_000;

/** The processes that `standStill` has seen stopped, and has not resumed. */
const stopped = new WeakSet<Child>();

/**
 * Cheap enough to poll. Without /proc each look would start `ps` and stall the harness, so there
 * only the harness's own pauses count.
 */
export function isPaused(child: Child): boolean {
  return process.platform === "linux" ? isStopped(child.pid) : stopped.has(child);
}

/** A paused process. */
export interface StandStill {
  /** Resumes the process, unless it has exited, and stops its watcher. Idempotent. */
  end(): Promise<void>;
}

/**
 * Returns once the process has stopped or exited.
 * @param onBegin called immediately before the signal
 * @throws HarnessError PROCESS_NOT_READY if it does not stop in time; it is then resumed
 */
export async function standStill(
  child: Child,
  options: {
    readonly env: Readonly<Record<string, string | undefined>>;
    readonly onBegin: () => void;
  },
): Promise<StandStill> {
  const watcher = await spawnChild({
    name: `watcher of ${child.name}`,
    command: ["/bin/sh", "-c", SCRIPT, String(child.pid)],
    env: options.env,
    stderrFile: child.stderrFile,
    stdout: "stderr",
  });
  const release = (): void => {
    watcher.stdin.write("go\n");
  };
  void child.ended.then(release);
  options.onBegin();
  child.signal("SIGSTOP");
  const end = async (): Promise<void> => {
    stopped.delete(child);
    child.signal("SIGCONT");
    release();
    if (!(await waitForEnd(watcher, WATCHER_DEADLINE_MS))) watcher.kill();
  };
  const hasStopped = (): boolean => child.exit() !== null || isStopped(child.pid);
  if (!(await poll(hasStopped, STAND_DEADLINE_MS, STAND_POLL_MS))) {
    await end();
    const message = `${child.name} (${child.pid}) runs ${STAND_DEADLINE_MS} ms after SIGSTOP`;
    throw new HarnessError("PROCESS_NOT_READY", message, {
      hint: "Faults that stop a process read its state from /proc on Linux, and from /bin/ps elsewhere.",
    });
  }
  stopped.add(child);
  return { end };
}
