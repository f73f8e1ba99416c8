/** Warns, once per command, about the parts of a `.http` workload file that are ignored. */
import { escapeControls } from "../../../harness/support/input/escape.ts";
import { traitsOf } from "../../../harness/workload/traits.ts";
import { wrap } from "../../../reports/support/screen.ts";
import type { Shell } from "./shell.ts";

/** @param workload the name that `loadWorkload` returned */
export function printWorkloadNotes(workload: string | undefined, shell: Shell): void {
  for (const note of traitsOf(workload).requests?.notes() ?? [])
    shell.err(`${wrap(escapeControls(`note: ${note}`), shell.errScreen.width).join("\n")}\n`);
}
