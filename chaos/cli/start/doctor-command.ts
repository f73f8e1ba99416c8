/** `faultline doctor`: prints the findings about this machine. */

import { resolve } from "node:path";
import { escapeControls } from "../../../harness/support/input/escape.ts";
import { painter, wrap } from "../../../reports/support/screen.ts";
import { type Shell, STATUS } from "../shared/shell.ts";
import { diagnose, type Finding } from "./doctor/diagnose.ts";

/** @returns the exit status: 0 when nothing is missing, else 3 */
export async function doctorCommand(
  options: { readonly json: boolean; readonly out: string },
  shell: Shell,
): Promise<number> {
  const findings = await diagnose(resolve(shell.cwd, options.out), shell.env);
  const isReady = findings.every(({ state }) => state !== "missing");
  if (options.json) shell.out(`${JSON.stringify({ schema: 1, isReady, findings }, null, 2)}\n`);
  else shell.out(render(findings, isReady, shell));
  return isReady ? STATUS.done : STATUS.crashed;
}

function render(findings: readonly Finding[], isReady: boolean, { outScreen }: Shell): string {
  const paint = painter(outScreen);
  const colours = { ok: "green", warn: "yellow", missing: "red" } as const;
  const margin = " ".repeat(26);
  const lines = findings.flatMap(({ name, state, found, hint }) => {
    const texts = [found, ...(hint === null ? [] : [hint])];
    const [first = "", ...rest] = texts.flatMap((text) =>
      wrap(escapeControls(text), outScreen.width - margin.length),
    );
    const head = `  ${paint(colours[state], state.padEnd(8))}${name.padEnd(16)}`;
    return [head + first, ...rest.map((line) => margin + line)];
  });
  const last = isReady ? "Ready to run." : "Not ready: fix the items marked missing.";
  return `${[...lines, "", last].join("\n")}\n`;
}
