/**
 * Turns a run's events and client history into rows, for `faultline trace` and the HTML report. The
 * rows are in time order, and each has the processes' states after it.
 */

import { concerns } from "../../harness/record/by-vm.ts";
import type { Micros, RunEvent } from "../../harness/record/types.ts";
import { createColumns, type Processes, type Snapshot } from "./columns.ts";
import { type HistoryEntry, historyEntries } from "./history-rows.ts";
import { namesIn } from "./names.ts";
import { numberIn, type Recorded, speakerOf, wordOf } from "./recorded.ts";
import { describeEvent, isCommand, type Mark, noiseOf } from "./words.ts";

export interface Row {
  /** Line of `events.ndjson`, from 1, or `h` and a line of `history.ndjson`. */
  readonly id: string;
  /** The fault instant for an injection; otherwise the time of the report. */
  readonly at: Micros;
  /** Since the last fault, command or heal. Null: there was none. */
  readonly sinceUs: Micros | null;
  /** The row's highlight; null if it has none. */
  readonly mark: Mark | null;
  /** How many faults are in force. */
  readonly active: number;
  /** The reporting process; empty for the harness, clients and invariants. */
  readonly who: string;
  readonly what: string;
  /** The kind of noise, which is hidden by default; null if the row is always shown. */
  readonly noise: string | null;
  readonly text: string;
  readonly after: Snapshot;
  /** Null: it is a line of the history. */
  readonly event: RunEvent | null;
  /** For a history line: the client's site, named by the switch that its clients connect to. */
  readonly site: string | null;
}

interface Item {
  readonly at: Micros;
  /** Breaks ties in time, lowest first: a fault precedes its effects, and clients come last. */
  readonly rank: number;
  readonly line: number;
  readonly of: RunEvent | HistoryEntry;
}

/** @param shown the processes that get a column, and the VM whose states they show */
export function rowsOf(
  { events, history }: Pick<Recorded, "events" | "history">,
  shown: { readonly processes: Processes; readonly vm: string | null },
): readonly Row[] {
  const names = namesIn(events);
  const columns = createColumns(shown.processes, shown.vm);
  const active = new Set<string>();
  let since: Micros | null = null;
  const entries = history === null ? [] : historyEntries(history, endOfFaults(events), shown.vm);
  return inOrder(events, entries).map((item): Row => {
    const { at, line, of } = item;
    if (!isEvent(of)) {
      const { what, text, mark, site } = of;
      const sinceUs = since === null ? null : at - since;
      const noise = what === "lag" ? what : null;
      const seen = { active: active.size, after: columns.snapshot(), event: null, site };
      return { id: `h${line}`, at, sinceUs, mark, who: "", what, noise, text, ...seen };
    }
    const { text: told, mark } = describeEvent(of, names);
    const isOfOtherVm = shown.vm !== null && !concerns(of, shown.vm);
    const text = isOfOtherVm ? `[${wordOf(of.vm)}] ${told}` : told;
    columns.take(of);
    count(of, active);
    if (mark === "fault" || mark === "command" || mark === "heal") since = at;
    return {
      id: String(line),
      at,
      sinceUs: since === null ? null : at - since,
      mark,
      active: active.size,
      who: originOf(of),
      what: of.what,
      noise: noiseOf(of),
      text,
      after: columns.snapshot(),
      event: of,
      site: null,
    };
  });
}

/** The end of the period in which client downtime is measured. */
function endOfFaults(events: readonly RunEvent[]): Micros {
  const ends = ["converged", "not-converged"];
  const end = events.find(({ source, what }) => source === "harness" && ends.includes(what));
  return end?.at ?? Number.POSITIVE_INFINITY;
}

function inOrder(events: readonly RunEvent[], entries: readonly HistoryEntry[]): readonly Item[] {
  const items = events.map((of, index): Item => {
    const isInjected = of.what === "fault" && of.state === "injected";
    const at = isInjected ? (numberIn(of, "atInjectUs") ?? of.at) : of.at;
    return { at, rank: isInjected ? 0 : 1, line: index + 1, of };
  });
  const clients = entries.map((of): Item => ({ at: of.at, rank: 2, line: of.line, of }));
  return [...items, ...clients].sort(
    (one, two) => one.at - two.at || one.rank - two.rank || one.line - two.line,
  );
}

function isEvent(of: RunEvent | HistoryEntry): of is RunEvent {
  return "source" in of;
}

function count(event: RunEvent, active: Set<string>): void {
  if (event.source !== "harness" || event.what !== "fault" || isCommand(event)) return;
  const fault = ["step", "fault", "target"].map((field) => wordOf(event[field])).join(" ");
  if (event.state === "healed") active.delete(fault);
  else active.add(fault);
}

function originOf(event: RunEvent): string {
  if (event.what === "log") return wordOf(event["process"]);
  if (event.source === "harness" || event.source === "invariant") return "";
  return speakerOf(event) ?? event.source;
}
