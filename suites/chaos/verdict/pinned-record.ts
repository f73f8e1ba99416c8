/** Reads a pinned record, applies a case's edits to it, and prints the verdict that it gets now. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { recheckRun } from "../../../chaos/run/verdict/recheck.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import type { HistoryLine, RunEvent, VerdictDocument } from "../../../harness/record/types.ts";
import { findingsIn } from "../../../reports/model/service-table.ts";

interface Pinned {
  readonly plan: object;
  readonly lines: readonly HistoryLine[];
  readonly events: readonly RunEvent[];
  /** Follows the history's last line. */
  readonly tail?: string;
}

/** By the first word of a case's line. Each gets the rest of that line. */
const EDITS: Readonly<Record<string, (record: Pinned, rest: string) => Partial<Pinned>>> = {
  plan: ({ plan }, fields) => ({ plan: { ...plan, ...(JSON.parse(fields) as object) } }),
  event: ({ events }, fields) => {
    const event = { at: 0, source: "harness", ...(JSON.parse(fields) as object) } as RunEvent;
    return { events: [...events, event] };
  },
  "empty-read-back": ({ lines }) => {
    const reads = new Set(
      lines.flatMap((line) => (line.type === "invoke" && line.role === "readback" ? line.op : [])),
    );
    return {
      lines: lines.map((line) =>
        line.type === "ok" && reads.has(line.op) ? { ...line, value: null } : line,
      ),
    };
  },
  "refuse-everything": ({ lines }) => ({
    lines: lines.map((line) =>
      line.type === "ok"
        ? { type: "fail", at: line.at, process: line.process, op: line.op, error: "REFUSED" }
        : line,
    ),
  }),
  interrupt: ({ lines }) => ({
    lines: lines.filter((line) => line.type !== "phase" || line.phase !== "end"),
  }),
  truncate: () => ({ tail: '{"type":"inv' }),
  /** Changes nothing: it names a figure to print, by its path in the verdict. */
  show: () => ({}),
  /** Changes nothing: it prints whether the reason of a check has this text. */
  says: () => ({}),
};

export function readPinned(folder: string): Pinned {
  const read = (file: string): string =>
    gunzipSync(readFileSync(join(folder, `${file}.gz`))).toString();
  const linesOf = (file: string): unknown =>
    JSON.parse(`[${read(file).trim().split("\n").join()}]`);
  return {
    plan: JSON.parse(read(RUN_FILES.plan)) as object,
    lines: linesOf(RUN_FILES.history) as HistoryLine[],
    events: linesOf(RUN_FILES.events) as RunEvent[],
  };
}

/** Checks the edited record in the folder `scratch`, as `faultline check` does. */
export function resultOf(pinned: Pinned, commands: readonly string[], scratch: string): string {
  const { plan, lines, events, tail = "" } = commands.reduce(edited, pinned);
  const ndjson = (all: readonly object[]): string =>
    all.map((line) => `${JSON.stringify(line)}\n`).join("");
  writeFileSync(join(scratch, RUN_FILES.plan), JSON.stringify(plan));
  writeFileSync(join(scratch, RUN_FILES.history), ndjson(lines) + tail);
  writeFileSync(join(scratch, RUN_FILES.events), ndjson(events));
  const run = recheckRun(scratch, scratch);
  const paths = commands.flatMap((command) => /^show (.*)/.exec(command)?.[1] ?? []);
  const figures = paths.map((path) => `${path}: ${figureOf(run, path)}`);
  const said = commands
    .flatMap((command) => /^says (.*)/.exec(command)?.[1] ?? [])
    .map((text) => `said: ${run.checks.some(({ why }) => why.includes(text))}`);
  return [...statusesOf(run), ...figures, ...said].join("\n");
}

function edited(record: Pinned, command: string): Pinned {
  const [word = ""] = command.split(" ");
  const edit = EDITS[word];
  if (edit === undefined) throw new Error(`there is no edit "${word}"`);
  return { ...record, ...edit(record, command.slice(word.length)) };
}

/** Without passes and wording, so that a new check or a better sentence changes no pin. */
function statusesOf(run: VerdictDocument): readonly string[] {
  const gates = (run.gates ?? []).map((gate) => ({ ...gate, name: gate.gate, code: undefined }));
  const problems = [...run.checks, ...gates]
    .filter(({ verdict }) => verdict !== "pass")
    .map(({ name, verdict, code, excuse }) =>
      [`${name}:`, verdict, code, excuse].filter(Boolean).join(" "),
    );
  const findings = run.bed === "containers" ? findingsIn([run]) : [];
  return [run.verdict.toUpperCase(), ...problems, ...findings.map(({ title }) => title)];
}

function figureOf(run: VerdictDocument, path: string): string {
  let value: unknown = run;
  for (const field of path.split(".")) value = Reflect.get(Object(value) as object, field);
  return typeof value === "number" ? String(Number(value.toPrecision(3))) : JSON.stringify(value);
}
