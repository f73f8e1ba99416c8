/** Renders a live cluster's alerts and their hints as the lines that `status` and `up` print. */

import { escapeControls } from "../../../harness/support/input/escape.ts";
import { painter, type Screen, wrap } from "../../../reports/support/screen.ts";
import { type CommandPlace, withCommandsAt } from "../../uses/cluster/commands.ts";
import type { ClusterAlert } from "../../uses/cluster/control/control.ts";

const MARGIN = "    ";
const NO_BREAK = "\u00a0";

export function alertLines(
  { code, details, hint, isPast }: ClusterAlert,
  screen: Screen,
  place: CommandPlace,
): readonly string[] {
  const paint = painter(screen);
  const width = screen.width - MARGIN.length;
  return [
    `  ${paint(isPast === true ? "yellow" : "red", `ALERT ${code}`)}${isPast === true ? " (past event)" : ""}`,
    ...details
      .flatMap((detail) => wrap(escapeControls(detail), width))
      .map((line) => MARGIN + line),
    ...hintLines(hint, width, place).map((line) => MARGIN + paint("dim", line)),
  ];
}

/** Wraps a hint without breaking the commands in it, so that each can be copied. */
export function hintLines(hint: string, width: number, place: CommandPlace): readonly string[] {
  const joined = withCommandsAt(hint, place).replace(/`[^`]*`/g, (command) =>
    command.replaceAll(" ", NO_BREAK),
  );
  return wrap(joined, width).map((line) => line.replaceAll(NO_BREAK, " "));
}
