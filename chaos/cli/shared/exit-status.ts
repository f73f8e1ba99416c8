/** The exit statuses, as `--help` lists them. */
export const EXIT_HELP = `
Exit status:
  0 pass   1 fail   2 unknown   3 broken (the harness failed, not the system)
  4 wrong usage   130 interrupted`;

/** Receives the exit status of a command. */
export type End = (status: number) => void;
