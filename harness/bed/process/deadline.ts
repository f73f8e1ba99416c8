import { setTimeout as pause } from "node:timers/promises";

/**
 * Waits at most `withinMs` for `work`. On a timeout the work continues, and a later failure is
 * ignored.
 * @throws the error from `onLate()` on a timeout
 */
export async function within<Value>(
  work: Promise<Value>,
  withinMs: number,
  onLate: () => Error,
): Promise<Value> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(onLate()), withinMs);
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}

/** Polls state that has no change notification. False if it is not reached within `withinMs`. */
export async function poll(
  isDone: () => boolean | Promise<boolean>,
  withinMs: number,
  everyMs: number,
): Promise<boolean> {
  for (const end = performance.now() + withinMs; !(await isDone()); await pause(everyMs))
    if (performance.now() > end) return false;
  return true;
}

export { pause };
