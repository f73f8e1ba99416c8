/** The progress output of long-running commands. */

import { painter, wrap } from "../../../reports/support/screen.ts";
import type { Shell } from "./shell.ts";

/** Prints lines with the elapsed time on stderr, leaving stdout to the result. */
export function progressTo(
  shell: Shell,
  { isQuiet }: { readonly isQuiet: boolean },
): (line: string) => void {
  if (isQuiet) return () => undefined;
  const paint = painter(shell.errScreen);
  const began = shell.startedAt ?? performance.now();
  return (line) => {
    const time = `${((performance.now() - began) / 1_000).toFixed(1).padStart(5)} s`;
    const { isTty, width } = shell.errScreen;
    const margin = " ".repeat(time.length + 2);
    const lines = isTty ? wrap(line, width - margin.length) : [line];
    shell.err(`${paint("dim", time)}  ${lines.join(`\n${margin}`)}\n`);
  };
}
