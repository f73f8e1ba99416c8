/** Prints a line when a command has been silent for long, so that a wait is not taken for a hang. */
import { progressTo } from "./progress.ts";
import type { Shell } from "./shell.ts";

/** With the timer's own delay, no silence exceeds ten seconds. */
export const SILENCE_MAX_MS = 9_000;

export interface Heartbeat {
  /** The same shell, with its clock started. Its output puts off the next line. */
  readonly shell: Shell;
  start(): void;
  stop(): void;
}

export function heartbeatOf(given: Shell): Heartbeat {
  const shell = { startedAt: performance.now(), ...given };
  const progress = progressTo(shell, { isQuiet: false });
  let timer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    clearInterval(timer);
    timer = undefined;
  };
  const start = (): void => {
    stop();
    timer = setInterval(() => progress("still running"), SILENCE_MAX_MS);
    timer.unref();
  };
  const noting =
    (write: (text: string) => void) =>
    (text: string): void => {
      if (timer !== undefined) start();
      write(text);
    };
  return { shell: { ...shell, out: noting(shell.out), err: noting(shell.err) }, start, stop };
}
