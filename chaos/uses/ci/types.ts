/** What a batch uses of the process that runs it. */
export interface Place {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Aborted by Ctrl-C. */
  readonly signal: AbortSignal;
  /** As in `RunOptions`. */
  readonly deferRemoval?: ((removal: Promise<unknown>) => void) | undefined;
  /** Receives a line on a search's violation, before the run has its verdict. */
  readonly onFinding?: ((line: string) => void) | undefined;
}

/** Both ends are included. */
export interface SeedRange {
  readonly first: number;
  readonly last: number;
}
