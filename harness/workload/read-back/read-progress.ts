/** Reports how far a long read-back has come. */

/** Often enough to show that the run is alive, and seldom enough for a CI log. */
export const PROGRESS_EVERY_MS = 10_000;

/** Returns the function to call after each read. A short read-back reports nothing. */
export function readProgress(
  total: number,
  nowMs: () => number,
  onProgress?: (line: string) => void,
): () => void {
  let reportedAt = nowMs();
  let done = 0;
  return () => {
    done += 1;
    if (done >= total || nowMs() < reportedAt + PROGRESS_EVERY_MS) return;
    reportedAt = nowMs();
    onProgress?.(`reading back: ${done} of ${total}`);
  };
}
