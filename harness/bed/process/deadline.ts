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

/** Resolves after `spanMs`. Used to poll state that has no change notification. */
export { setTimeout as pause } from "node:timers/promises";
