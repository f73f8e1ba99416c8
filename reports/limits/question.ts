/** Puts into words the load that a sweep was asked about, and what a yes takes for granted. */

import type { Findings } from "./curves.ts";
import { endsOf } from "./flush-range.ts";
import { describeRecording, type LoadSummary } from "./load.ts";
import { isProbeLoad, type Sweep } from "./sweep.ts";
import { describeBytes, tenths } from "./units.ts";

/** A load in bytes can be asked about without an objective. */
export function describeGoals(objectives: readonly string[]): string {
  return objectives.join(" and ") || "enough bandwidth";
}

/** Whole sentences. Empty for the default load, which the assumptions name. */
export function describeLoad(sweep: Sweep): string {
  const load = sweep.basis?.load;
  if (!load || isProbeLoad(sweep)) return "";
  const parts = [
    describeRecording(sweep.recording, load, sweep.levels.length === 0),
    load.isBytesOnly ? "" : describeRequests(sweep, load),
  ];
  const limit =
    load.isBytesOnly && sweep.levels.length > 0
      ? " Bytes are not commits, so latency, throughput and hot rows stay unknown."
      : "";
  return `Load: ${parts.filter(Boolean).join("; ")}.${limit}`;
}

function describeRequests(
  { request, assumptions }: Sweep,
  { rate, clients, valueBytes, bytes }: LoadSummary,
): string {
  const unit = request === undefined ? "writes" : "requests";
  const pace =
    rate === undefined
      ? `${unit} of ${clients === 1 ? "one client" : `${clients} clients`} without pauses`
      : `${tenths(rate)} ${unit} a second`;
  const isSized =
    bytes !== undefined ||
    assumptions.some(({ flag, isDefault }) => flag === "--value-bytes" && !isDefault);
  return (
    pace +
    (request === undefined ? "" : ` (${request})`) +
    (isSized ? `, ${describeBytes(valueBytes)} a write` : "")
  );
}

/** Empty unless there is a yes for latency or throughput that rests on the test's own writes. */
export function describeNeeds({ sweep, curves, table, objectives }: Findings): string {
  const { isDatabase, request, basis } = sweep;
  const isTimed = objectives.some(({ metric }) =>
    ["write", "request", "throughput"].includes(metric.kind),
  );
  const hopeful = table.filter((row) => row.isAsked && (row.answer === "yes" || row.condition));
  const passed = curves.filter(({ level }) => hopeful.some((row) => row.level === level));
  const isWorkload = request !== undefined && (basis?.operations ?? basis?.batch) === undefined;
  if (!isTimed || passed.length === 0 || isWorkload || basis?.load?.commits === 0) return "";
  const [spread] = passed
    .flatMap(endsOf)
    .flatMap(({ concurrency }) => concurrency?.spread ?? [])
    .sort((left, right) => right.rows - left.rows);
  const rows =
    spread === undefined || spread.rows < 2
      ? []
      : [
          `the ${tenths(spread.commitsPerSecond)} commits/s spread over at least ${spread.rows} rows`,
        ];
  const needs = isDatabase === true ? [...rows, "a commit takes one flush"] : rows;
  return needs.length === 0 ? "" : `The estimate assumes that ${needs.join(", and that ")}.`;
}
