/** Warns, once per command, about the parts of a `.http` workload file that are ignored. */
import { escapeControls } from "../../../harness/support/input/escape.ts";
import { traitsOf } from "../../../harness/workload/traits.ts";
import { wrap } from "../../../reports/support/screen.ts";
import type { Shell } from "./shell.ts";

/** @param workloads one name that `loadWorkload` returned, or several */
export function printWorkloadNotes(
  workloads: string | undefined | readonly (string | undefined)[],
  shell: Shell,
): void {
  const notes = [workloads].flat().flatMap((it) => traitsOf(it).requests?.notes() ?? []);
  printNotes([...new Set(notes)], shell);
}

/**
 * For a command that skips the file's `COUNT` and `EXEC` reads.
 * @throws HarnessError BAD_SCENARIO for an `EXEC` in the setup, unless it `runsSetup`
 */
export function printSkippedReads(
  workload: string | undefined,
  { who, runsSetup }: { readonly who: string; readonly runsSetup: boolean },
  shell: Shell,
): void {
  printNotes(traitsOf(workload).requests?.notesOnSkipping(who, runsSetup) ?? [], shell);
}

function printNotes(notes: readonly string[], shell: Shell): void {
  for (const note of notes)
    shell.err(`${wrap(escapeControls(`note: ${note}`), shell.errScreen.width).join("\n")}\n`);
}
