/**
 * Turns a run's events into the data of the HTML report's timeline: each host's states over time,
 * the periods of faults, and the event log. Times are in seconds.
 */

import * as v from "valibot";
import { isErrorLine } from "../../harness/check/logs/error-lines.ts";
import { pausesIn } from "../../harness/check/recovery/pauses.ts";
import { faultsOf } from "../../harness/check/shared/events.ts";
import { CALL_STATES, type CallPeriod } from "../../harness/record/own-calls.ts";
import type { RunEvent } from "../../harness/record/types.ts";
import { type HostState, processesIn } from "../trace/columns.ts";
import { wordOf } from "../trace/recorded.ts";
import { type Row, rowsOf } from "../trace/rows.ts";
import { faultLabel } from "../trace/stack-words.ts";
import { createStory } from "../trace/story.ts";
import { seconds } from "./format.ts";

export interface Span {
  readonly from: number;
  readonly to: number;
}

export interface HostSpan extends Span {
  readonly host: string;
  readonly state: HostState;
  readonly runsVm: boolean;
}

export interface QuorumSpan extends Span {
  readonly service: string;
  readonly isDown: boolean;
}

export interface FaultSpan extends Span {
  readonly label: string;
  /** From 1, as checks and stories count the faults. */
  readonly number?: number;
}

export interface Moment {
  readonly at: number;
  readonly host: string;
  readonly text: string;
}

export interface LogLine extends Moment {
  readonly isError: boolean;
}

export interface Timeline {
  /** The hosts are the services of a compose file. */
  readonly isStack: boolean;
  readonly start: number;
  readonly end: number;
  readonly hosts: readonly string[];
  readonly states: readonly HostSpan[];
  /** When each quorum service was up and down. */
  readonly quorum: readonly QuorumSpan[];
  /** An operator command has no duration. A fault that is never healed lasts until `end`. */
  readonly faults: readonly FaultSpan[];
  /** The harness pauses the hosts to compare their disks. Clients stall, but it is not downtime. */
  readonly auditPauses: readonly Span[];
  /** How a suite's own calls fared. */
  readonly ownCalls: readonly (Span & Pick<CallPeriod, "state">)[];
  /** Each takeover and re-election. */
  readonly leaders: readonly Moment[];
  /** The log output of external servers, such as etcd's nodes or a compose file's services. */
  readonly serverLogs: readonly LogLine[];
  readonly log: readonly Row[];
  /** The rows of `log` from the first fault on, as plain sentences. */
  readonly story: readonly Row[];
}

/** A host in one of these states may still hold the VM, but does not run it. */
const VM_HALTED: ReadonlySet<HostState> = new Set(["paused", "suspended", "blocked", "stopped"]);

/** @param watchedToUs the last states are known to have lasted until then */
export function timelineOf(
  events: readonly RunEvent[],
  isStack = false,
  watchedToUs = 0,
): Timeline {
  const processes = processesIn(events);
  const rows = rowsOf({ events, history: null }, { processes, vm: null });
  // Teardown stops the hosts one by one, which would look like another failure.
  const endUs = (rows.find(({ event }) => event?.what === "teardown") ?? rows.at(-1))?.at ?? 0;
  const shown = rows.filter(({ at }) => at <= endUs);
  const end = seconds(Math.max(endUs, watchedToUs));
  const numberOf = faultNumbers(events);
  return {
    isStack,
    start: 0,
    end,
    hosts: processes.hosts,
    states: processes.hosts.flatMap((host, lane) => hostSpans(shown, host, lane, end)),
    quorum: processes.services.flatMap((service, lane) => quorumSpans(shown, service, lane, end)),
    faults: faultSpans(shown, end, isStack, numberOf),
    auditPauses: [
      ...pausesIn(events).map(({ from, to }) => ({ from: seconds(from), to: seconds(to) })),
      ...auditPauses(events),
    ],
    ownCalls: ownCallsIn(events),
    leaders: shown
      .filter(({ event }) => event?.what === "promoted" || event?.what === "re-elected")
      .slice(1)
      .map(({ at, event, text }) => ({ at: seconds(at), host: wordOf(event?.["host"]), text })),
    serverLogs: shown
      .filter(({ what }) => what === "log")
      .map(({ at, who, event }) => {
        const text = wordOf(event?.["line"]);
        return { at: seconds(at), host: who, text, isError: isErrorLine(text) };
      }),
    log: rows.filter(({ noise }) => noise === null || noise === "log"),
    story: storyOf(shown, isStack, numberOf),
  };
}

type NumberOf = (fault: RunEvent) => number | null;

function faultNumbers(events: readonly RunEvent[]): NumberOf {
  const faults = faultsOf(events.filter((event) => typeof event["atInjectUs"] === "number"));
  return (event) => {
    const index = faults.findIndex(
      ({ fault, target, at }) =>
        at === event["atInjectUs"] && fault === event["fault"] && target === event["target"],
    );
    return index < 0 ? null : index + 1;
  };
}

const periodsSchema = v.array(
  v.object({ from: v.number(), to: v.number(), state: v.picklist(CALL_STATES) }),
);

function ownCallsIn(events: readonly RunEvent[]): Timeline["ownCalls"] {
  const periods = events.find(({ what }) => what === "own-calls")?.["periods"];
  if (!v.is(periodsSchema, periods)) return [];
  return periods.map(({ from, to, state }) => ({ from: seconds(from), to: seconds(to), state }));
}

function storyOf(rows: readonly Row[], isStack: boolean, numberOf: NumberOf): readonly Row[] {
  const tell = createStory(isStack, numberOf);
  const told = rows.flatMap((row) => {
    const text = row.event === null ? null : tell(row.event, row);
    return text === null ? [] : { ...row, text };
  });
  const fault = told.findIndex(({ mark }) => mark === "fault" || mark === "command");
  return told.slice(Math.max(0, fault));
}

/** At most `limit` rows in their original order. It keeps problems first, and logs last. */
export function mostImportant(log: readonly Row[], limit: number): readonly Row[] {
  const rank = ({ mark, noise }: Row): number => {
    if (mark === null) return noise === null ? 2 : 3;
    return mark === "trouble" ? 0 : 1;
  };
  const kept = new Set(log.toSorted((left, right) => rank(left) - rank(right)).slice(0, limit));
  return log.filter((row) => kept.has(row));
}

function hostSpans(rows: readonly Row[], host: string, lane: number, end: number): HostSpan[] {
  const changes: Omit<HostSpan, "to">[] = [];
  for (const { at, after } of rows) {
    const cell = after.hosts[lane];
    const last = changes.at(-1);
    if (cell === undefined) continue;
    const { state } = cell;
    const runsVm = cell.hasVm && !VM_HALTED.has(state);
    if (state === last?.state && runsVm === last.runsVm) continue;
    changes.push({ host, state, runsVm, from: seconds(at) });
  }
  return changes
    .map((change, index) => ({ ...change, to: changes[index + 1]?.from ?? end }))
    .filter(({ from, to }) => to > from);
}

function quorumSpans(
  rows: readonly Row[],
  service: string,
  lane: number,
  end: number,
): QuorumSpan[] {
  const changes: Omit<QuorumSpan, "to">[] = [];
  for (const { at, after } of rows) {
    const isDown = after.services[lane]?.isDead === true;
    if (isDown !== changes.at(-1)?.isDown) changes.push({ service, isDown, from: seconds(at) });
  }
  return changes
    .map((change, index) => ({ ...change, to: changes[index + 1]?.from ?? end }))
    .filter(({ from, to }) => to > from);
}

function auditPauses(events: readonly RunEvent[]): readonly Span[] {
  const audit = events.find(({ what }) => what === "audit");
  if (audit === undefined || audit["of"] === "copies") return [];
  const start = events.findLast(
    ({ what, at }) => (what === "converged" || what === "not-converged") && at <= audit.at,
  );
  return start === undefined ? [] : [{ from: seconds(start.at), to: seconds(audit.at) }];
}

function faultSpans(
  rows: readonly Row[],
  end: number,
  isStack: boolean,
  numberOf: NumberOf,
): readonly FaultSpan[] {
  const spans: (FaultSpan & { step: unknown; to: number })[] = [];
  for (const { at, event, mark } of rows) {
    if (event?.what !== "fault") continue;
    const label = faultLabel(wordOf(event.fault), wordOf(event.target), isStack);
    const { step } = event;
    const now = seconds(at);
    if (event.state === "injected") {
      const number = numberOf(event);
      const to = mark === "command" ? now : end;
      spans.push({ label, ...(number !== null && { number }), step, from: now, to });
    } else {
      const open = spans.findLast((span) => span.label === label && span.step === step);
      if (open !== undefined) open.to = Math.min(open.to, now);
    }
  }
  return spans.map(({ step: _step, ...span }) => span);
}
