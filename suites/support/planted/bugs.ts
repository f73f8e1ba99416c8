/** The mistakes that ./server.ts can be told to make, and what a report should call each. */
export const BUGS = {
  "early-ack": /acknowledges? writes before (they are replicated|they are on disk)/,
  "no-fsync": /missing fsync, of the log/,
  "no-folder-fsync": /missing fsync.* of (a|its) folder/,
  "deposed-reads": /deposed primary serves reads/,
  "retry-twice": /retry is applied twice/,
  "torn-tail": /torn record/,
  "rare-loss": /single writes/,
  "ignored-error": /write error is ignored/,
  "wall-clock-lease": /lease on the wall clock/,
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
