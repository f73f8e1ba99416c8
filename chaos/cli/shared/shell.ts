/** The process context that `main.ts` passes to commands. */
import type { Screen } from "../../../reports/support/screen.ts";

export interface Shell {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  /** Root of the installed package: where `package.json` is. */
  readonly packageRoot: string;
  /** For results. Text ends with `\n`. */
  readonly out: (text: string) => void;
  /** For progress and errors. Text ends with `\n`. */
  readonly err: (text: string) => void;
  /** For commands to a CI runner, which `out` and `err` would escape. Default: `err`. */
  readonly commandRunner?: (text: string) => void;
  readonly outScreen: Screen;
  readonly errScreen: Screen;
  /** When the command began, by `performance.now`. All its progress lines count from then. */
  readonly startedAt?: number;
  /** Aborted by Ctrl-C, but not by the end of stdin. */
  readonly signal: AbortSignal;
  /**
   * Restores the default action of signals, which ends the process even during a long computation.
   * For commands that have nothing to clean up.
   */
  readonly exitOnSignal?: () => void;
}

/** Exit statuses of commands. `EXIT_STATUS` has those of verdicts. */
export const STATUS = { done: 0, crashed: 3, usage: 4, interrupted: 130 } as const;

/** The exit statuses, as `--help` lists them. */
export const EXIT_HELP = `
Exit status:
  0 pass   1 fail   2 unknown   3 broken (the harness failed, not the system)
  4 wrong usage   130 interrupted`;

/** Receives the exit status of a command. */
export type End = (status: number) => void;
