/** `faultline trace`: prints the events in a run folder as a table, in time order. */
import { existsSync, realpathSync, statSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import {
  type RecordFile,
  readDocument,
  readEvents,
  readHistory,
  readVerdictFields,
} from "../../../harness/record/reader.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { renderTraceJson } from "../../../reports/trace/document.ts";
import type { Recorded } from "../../../reports/trace/recorded.ts";
import { renderTrace } from "../../../reports/trace/render.ts";
import { traceOf } from "../../../reports/trace/trace.ts";
import { type Shell, STATUS } from "../shared/shell.ts";

export interface TraceCommandOptions {
  readonly host?: string | undefined;
  readonly link?: string | undefined;
  readonly vm?: string | undefined;
  readonly block?: string | undefined;
  readonly around?: string | undefined;
  /** Rows before and after the event of `around`. */
  readonly lines: number;
  readonly history: boolean;
  readonly all: boolean;
  readonly wide: boolean;
  readonly json: boolean;
}

/**
 * @returns exit status 0, whatever the run's verdict
 * @throws UsageError if the run or the selection does not exist; HarnessError BAD_RECORD
 */
export function traceCommand(given: string, options: TraceCommandOptions, shell: Shell): number {
  const { host = null, link = null, vm = null, block = null, around, lines } = options;
  const traced = traceOf(recordIn(given, options.history, shell), {
    filter: { host, link, vm, block },
    around: around === undefined ? null : { event: around, lines },
    all: options.all,
  });
  if (!traced.ok) throw new UsageError(traced.why, traced.hint);
  if (options.json) shell.out(renderTraceJson(traced.value));
  else shell.out(renderTrace(traced.value, options, shell.outScreen));
  return STATUS.done;
}

function recordIn(given: string, isAsked: boolean, { cwd }: Shell): Recorded {
  const folder = resolve(cwd, given);
  const stat = statSync(folder, { throwIfNoEntry: false });
  const hint = "Pass a run folder, such as .faultline/runs/latest.";
  if (stat === undefined) throw new UsageError(`${given} does not exist`, hint);
  if (!stat.isDirectory()) throw new UsageError(`${given} is not a folder`, hint);
  const has = (name: string): boolean => existsSync(join(folder, name));
  if (!has(RUN_FILES.events) && !has(RUN_FILES.plan)) {
    const why = `${given} has neither ${RUN_FILES.events} nor ${RUN_FILES.plan}`;
    throw new UsageError(why, hint);
  }
  const read = <Content>(name: string, reader: (path: string) => Content): Content | null =>
    has(name) ? reader(join(folder, name)) : null;
  const events = read(RUN_FILES.events, readEvents);
  const history = isAsked ? read(RUN_FILES.history, readHistory) : null;
  const plan = read(RUN_FILES.plan, readDocument);
  const verdict = read(RUN_FILES.verdict, readVerdictFields);
  const gaps = [
    describeGap(RUN_FILES.events, events),
    isAsked ? describeGap(RUN_FILES.history, history) : null,
    verdict === null ? "no verdict.json: the run was interrupted or is still running" : null,
    plan === null ? "no plan.json: this is an interactive cluster or a partial record" : null,
  ].filter((gap) => gap !== null);
  const lines = history?.lines ?? null;
  // Print the real folder, because the symlink `latest` moves with each run.
  const own = realpathSync(folder);
  const short = relative(cwd, own);
  const named = short.startsWith("..") ? own : short;
  return { folder: named, plan, verdict, events: events?.lines ?? [], history: lines, gaps };
}

/** Says that the file is missing or truncated. Null if it is complete. */
function describeGap(name: string, file: RecordFile<unknown> | null): string | null {
  if (file === null) return `no ${name}`;
  const cut = file.truncated;
  return cut === null ? null : `${name} is truncated: skipped incomplete line ${cut.line}`;
}
