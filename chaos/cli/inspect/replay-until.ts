/** `faultline replay --until`: prints the trace and the state of the hosts at that point. */
import { EXIT_STATUS } from "../../../harness/check/verdict.ts";
import { canonicalJson } from "../../../harness/record/json.ts";
import { RECORD_SCHEMA } from "../../../harness/record/types.ts";
import { shortPath } from "../../../harness/support/command-line.ts";
import { readDurationWithUnit } from "../../../harness/support/input/duration.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { ms } from "../../../reports/trace/recorded.ts";
import { renderTrace } from "../../../reports/trace/render.ts";
import { traceOf } from "../../../reports/trace/trace.ts";
import { planRunner } from "../../experiments/batch/plan-runs.ts";
import {
  type HostState,
  matchesRecord,
  runTo,
  type StopPoint,
} from "../../experiments/replay/simulate.ts";
import type { StoredRun } from "../../experiments/replay/stored-run.ts";
import { row } from "../shared/rows.ts";
import { type Shell, STATUS } from "../shared/shell.ts";

const EVENT = /^[1-9]\d*$/;

/**
 * @returns the exit status
 * @throws UsageError when the run has no such event or instant
 */
export async function stopAt(
  until: string,
  by: {
    readonly stored: StoredRun;
    /** The run as it was named. */
    readonly given: string;
    readonly lines: number;
    readonly json: boolean;
    readonly commit: string;
    readonly shell: Shell;
  },
): Promise<number> {
  const { stored, lines, json, commit, shell } = by;
  const snapshot = await runTo(
    parseStopPoint(until),
    stored.plan,
    planRunner({ out: "", commit }, shell),
  );
  if (snapshot === null) return STATUS.interrupted;
  const isAsStored = matchesRecord(stored.folder, snapshot.events);
  const status = isAsStored === false ? EXIT_STATUS.unknown : STATUS.done;
  const { at, events, hosts } = snapshot;
  if (json) {
    const last = events.slice(-lines - 1);
    const document = {
      schema: RECORD_SCHEMA,
      atUs: at,
      line: events.length,
      isAsStored,
      hosts,
      last,
    };
    shell.out(`${canonicalJson(document, 2)}\n`);
    return status;
  }
  const { outScreen } = shell;
  const { plan, folder, verdict } = stored;
  const traced = traceOf(
    {
      folder: folder === null ? by.given : shortPath(folder, shell.cwd),
      plan: { ...plan },
      verdict: verdict?.document ?? null,
      events,
      history: null,
      gaps: [`the run was stopped at ${ms(at)} ms, after event ${events.length}`],
    },
    {
      filter: { host: null, link: null, vm: null, block: null },
      around: { event: until, lines },
      all: false,
    },
  );
  if (!traced.ok) throw new UsageError(traced.why, traced.hint);
  const states = hosts.flatMap(({ host, ...fields }) => row(host, describe(fields), outScreen));
  const text = [
    `stopped at ${ms(at)} ms, after event ${events.length}`,
    ...states,
    ...row("stored", describeStored(isAsStored), outScreen),
  ];
  shell.out(`${renderTrace(traced.value, { wide: false }, outScreen)}\n${text.join("\n")}\n`);
  return status;
}

function parseStopPoint(until: string): StopPoint {
  if (EVENT.test(until)) return { kind: "event", number: Number(until) };
  const instant = readDurationWithUnit(until, "us");
  if (instant === null) {
    throw new UsageError(
      `--until must be an event number or a time, got ${until}`,
      "Use a line number from faultline trace, or a time such as 1500ms.",
    );
  }
  return { kind: "instant", at: Math.round(instant) };
}

function describe(fields: Omit<HostState, "host">): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== null)
    .map(([name, value]) => `${name} ${String(value)}`)
    .join(", ");
}

function describeStored(isAsStored: boolean | null): string {
  if (isAsStored === null) return "the plan has no record to compare with";
  return isAsStored
    ? "events so far are identical"
    : "events differ: run faultline replay without --until to see where";
}
