/** The events that are too frequent or too minor for a row of the trace. */
export const NOISE: ReadonlySet<string> = new Set([
  "outputs",
  "mark",
  "log",
  "dr-lag",
  "divergence",
  "health",
  "guest-exited",
  "guest-not-started",
  "guest-files",
  "guest-log",
  "guest-data",
  "guest-disk-wait",
  "guest-progress",
  "guest-io",
  "guest-volume",
  "checkpoints",
]);
