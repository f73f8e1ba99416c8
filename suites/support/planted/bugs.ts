/**
 * The mistakes that ./server.ts can be told to make, and what a report should say of each: its
 * cause, or what was seen if several causes would look alike.
 */
export const BUGS = {
  "early-ack": /before they (were replicated|are synced)/,
  "no-fsync": /before they are synced to disk/,
  "no-folder-fsync": /before they are synced to disk/,
  "deposed-reads": /deposed primary serves reads/,
  "retry-twice": /retry is applied twice/,
  "torn-tail": /begins with the first write after/,
  "rare-loss": /: [12] lost writes?, /,
  "ignored-error": /dropped if storing fails|(during|around) break-disk/,
  "wall-clock-lease": /(during|around) jump-clock/,
} as const;

export type Bug = keyof typeof BUGS;

export const PORT = 7_490;

export interface Settings {
  readonly name: string;
  readonly address: string;
  /** The addresses of the other nodes. */
  readonly peers: Readonly<Record<string, string>>;
  readonly electionMs: number;
  readonly bug: Bug | "none";
}
