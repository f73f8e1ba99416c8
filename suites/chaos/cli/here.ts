/**
 * The command line in this process: a start of the command costs more than most of what it does.
 * Its own process has its own tests (../slow/cli.test.ts).
 */
import { runProgram } from "../../../chaos/cli/program.ts";
import type { Shell } from "../../../chaos/cli/shared/shell.ts";

export interface Ended {
  readonly status: number;
  readonly out: string;
  readonly err: string;
}

const SCREEN = { width: 80, colour: false, isTty: false };

/** Runs `act` with a shell at `cwd`, and collects what it writes. */
export async function inShell(
  cwd: string,
  act: (shell: Shell) => number | Promise<number>,
): Promise<Ended> {
  const [out, err]: [string[], string[]] = [[], []];
  const status = await act({
    env: {},
    cwd,
    packageRoot: process.cwd(),
    out: (text) => out.push(text),
    err: (text) => err.push(text),
    outScreen: SCREEN,
    errScreen: SCREEN,
    signal: new AbortController().signal,
  });
  return { status, out: out.join(""), err: err.join("") };
}

/** As if it was typed at `cwd`, without the program's own name. */
export function commandHere(cwd: string, ...args: readonly string[]): Promise<Ended> {
  return inShell(cwd, (shell) => runProgram(args, "0.0.0", shell));
}
