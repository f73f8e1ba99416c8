/**
 * Builds the model behind `faultline trace`, which lists a recorded run's events. `traceOf` selects
 * the rows that match the options, and render.ts or document.ts prints them. Noise means frequent,
 * low-information events, which are hidden by default.
 */

import { countsOf } from "../../harness/check/shared/stats.ts";
import type { Micros } from "../../harness/record/types.ts";
import { readDuration } from "../../harness/support/input/duration.ts";
import { type Processes, processesIn } from "./columns.ts";
import { keeperOf, type Mistake, type TraceFilter } from "./filter.ts";
import { type Recorded, textIn } from "./recorded.ts";
import { type Row, rowsOf } from "./rows.ts";

export interface TraceOptions {
  readonly filter: TraceFilter;
  /** Null: all rows. */
  readonly around: Around | null;
  /** Also show frequent, low-information events. */
  readonly all: boolean;
}

export interface Trace {
  readonly record: Recorded;
  readonly options: TraceOptions;
  readonly processes: Processes;
  /** The VM whose states the columns show; null if the events name none. */
  readonly vm: string | null;
  readonly vms: readonly string[];
  readonly rows: readonly Row[];
  /** Rows that the filter keeps, noise not counted unless it is shown. */
  readonly kept: number;
  /** All rows of the record, likewise. */
  readonly total: number;
  /** Noise among what the filter keeps, by kind; empty where it is shown. */
  readonly leftOut: ReadonlyMap<string, number>;
  /** Successful operations, which have no row. Null if the history was not read. */
  readonly okOperations: number | null;
  /** The row that was asked for with `around`; null: none, or it is not shown. */
  readonly target: string | null;
}

/** @returns the trace, or an error if the options name something that is not in the record */
export function traceOf(
  record: Recorded,
  options: TraceOptions,
): { readonly ok: true; readonly value: Trace } | Mistake {
  const { filter, around } = options;
  const { events, history } = record;
  const processes = processesIn(events);
  const vms = [...new Set(events.flatMap((event) => textIn(event, "vm") ?? []))].sort();
  const vm = filter.vm ?? vms[0] ?? null;
  const keeper = keeperOf(filter, { processes, vms });
  if (!keeper.ok) return keeper;
  const every = rowsOf(record, { processes, vm });
  const isShown = ({ noise }: Row): boolean => options.all || noise === null;
  const relevant = every.filter(keeper.value);
  const kept = relevant.filter(isShown);
  const leftOut = countsOf(options.all ? [] : relevant.flatMap(({ noise }) => noise ?? []));
  const place = around && placeOf(around.event, every);
  if (place?.ok === false) return place;
  const window = around && place && windowOf(place, around.lines, every, kept);
  const value: Trace = {
    record,
    options,
    processes,
    vm,
    vms,
    leftOut,
    rows: window?.rows ?? kept,
    kept: kept.length,
    total: every.filter(isShown).length,
    okOperations: history?.filter(({ type }) => type === "ok").length ?? null,
    target: window?.target ?? null,
  };
  return { ok: true, value };
}

export interface Around {
  /** A row number, a time, or a search word. */
  readonly event: string;
  /** Rows to show on each side. 0: only the event. */
  readonly lines: number;
}

const NUMBER = /^h?\d+$/;

/**
 * @param all every row of the record
 * @param kept the rows that pass the filter
 */
function windowOf(
  { at, row }: Place,
  lines: number,
  all: readonly Row[],
  kept: readonly Row[],
): Pick<Trace, "rows" | "target"> {
  // If the event is filtered out, use the position that it would have had.
  const earlier = new Set(
    row === null ? all.filter((row) => row.at < at) : all.slice(0, all.indexOf(row)),
  );
  const before = kept.filter((row) => earlier.has(row)).length;
  const target = row !== null && kept.includes(row) ? row.id : null;
  const next = target === null ? before : before + 1;
  return { rows: kept.slice(Math.max(0, before - lines), next + lines), target };
}

type Place = { readonly ok: true; readonly at: Micros; readonly row: Row | null };

function placeOf(event: string, all: readonly Row[]): Place | Mistake {
  if (NUMBER.test(event)) {
    const row = all.find(({ id }) => id === event);
    if (row !== undefined) return { ok: true, at: row.at, row };
    const hint = event.startsWith("h")
      ? "Add --history to see history lines."
      : "Use a line number from the first column, or a time such as 1500ms.";
    return { ok: false, why: `there is no event ${event}`, hint };
  }
  const ms = readDuration(event);
  if (ms !== null) return { ok: true, at: Math.round(ms * 1_000), row: null };
  const word = event.toLowerCase();
  const row =
    all.find((one) => wordsOf(one).includes(word)) ??
    all.find(({ text }) => text.toLowerCase().includes(word));
  if (row !== undefined) return { ok: true, at: row.at, row };
  const hint =
    "Use a line number, a time such as 1500ms, or a word such as fault, heal, violation or alert.";
  return { ok: false, why: `no event matches "${event}"`, hint };
}

const WORD_FIELDS = ["state", "derived", "code", "fault", "name", "op", "right", "copy", "mark"];

function wordsOf({ what, mark, event }: Row): readonly (string | null)[] {
  const fields = WORD_FIELDS.map((field) => textIn(event, field));
  return [what, mark, ...fields].map((word) => word?.toLowerCase() ?? null);
}
