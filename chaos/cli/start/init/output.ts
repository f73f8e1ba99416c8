/** Lays out what `init` prints. Without `--verbose`, it fits one screen. */
import { dirname } from "node:path";
import { escapeControls } from "../../../../harness/support/input/escape.ts";
import { counted } from "../../../../reports/model/format.ts";
import { heightOf, type Screen, wrap } from "../../../../reports/support/screen.ts";

const LINES_MAX = 20;
const FILES_MAX = 5;
const LIST_LINES_MAX = 2;

export interface InitOutput {
  readonly files: readonly { readonly path: string; readonly state: string }[];
  /** What the user must know or do, the most important first. */
  readonly notes: readonly string[];
  /** What the user must do before the commands can work. Always shown, after the notes. */
  readonly steps?: readonly string[];
  /** Only for `--verbose`. */
  readonly details?: readonly string[];
  /** The last lines, which are not wrapped. */
  readonly commands: readonly string[];
}

/** Whether a note that lists names is short enough to print. */
export type Fits = (note: string) => boolean;

export function fitsOn({ width }: Screen, isVerbose: boolean): Fits {
  return (note) => isVerbose || wrap(note, width - 2).length <= LIST_LINES_MAX;
}

export function renderInit(output: InitOutput, { width }: Screen, isVerbose: boolean): string {
  const { files, notes, steps = [], details = [], commands } = output;
  const compose = (head: readonly string[], shown: readonly string[]): readonly string[] => {
    const items = shown.flatMap((note) =>
      wrap(escapeControls(note), width - 2).map(
        (line, index) => (index === 0 ? "- " : "  ") + line,
      ),
    );
    return [...head, ...(items.length === 0 ? [] : ["", ...items]), "", ...commands].map((line) =>
      escapeControls(line),
    );
  };
  const listed = files.map(({ state, path }) => `${state} ${path}`);
  if (isVerbose) return `${compose(listed, [...notes, ...steps, ...details]).join("\n")}\n`;
  const head = listed.length > FILES_MAX ? summaryOf(files) : listed;
  const showing = (shown: readonly string[]): readonly string[] =>
    compose(head, [...shown, ...steps, ...restOf(notes.length - shown.length, details.length)]);
  const fitting: string[] = [];
  for (const note of notes)
    if (heightOf(showing([...fitting, note]), width) <= LINES_MAX) fitting.push(note);
  return `${showing(fitting).join("\n")}\n`;
}

function restOf(notes: number, details: number): readonly string[] {
  const parts = [
    ...(notes === 0 ? [] : [counted(notes, "more warning")]),
    ...(details === 0 ? [] : [counted(details, "detail")]),
  ];
  return parts.length === 0 ? [] : [`For ${parts.join(" and ")}, add --verbose.`];
}

/** A stack has a scenario for each service, so the files of one folder share a line. */
function summaryOf(files: InitOutput["files"]): readonly string[] {
  const placeOf = ({ state, path }: (typeof files)[number]): string => `${state} ${dirname(path)}/`;
  const lines = files.map((file) => {
    const { length } = files.filter((other) => placeOf(other) === placeOf(file));
    return length > 1 ? `${placeOf(file)} (${length} files)` : `${file.state} ${file.path}`;
  });
  return [...new Set(lines)];
}
