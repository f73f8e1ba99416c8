/**
 * Writes operations to the history, in Jepsen's model. A process (a logical client) has at most one
 * operation in flight, and is not reused after an `info` (an indeterminate result). Clients invoke
 * each operation through a `Slot`, which takes a new process number when needed.
 */

import { invariant } from "../../../node/core/invariant.ts";
import {
  ABORTED,
  type HistoryEvent,
  type HistoryLine,
  type HistoryPhase,
  type Micros,
} from "../../record/types.ts";
import type { SystemSession } from "../../rig/connection.ts";
import { hideSecrets } from "../../support/secrets.ts";
import type { Ending } from "../contract.ts";
import { argumentsOf, type Choice, OWN_OPERATION, toJson } from "./choice.ts";
import { excerptOf } from "./reply-excerpt.ts";

/** A client with at most one operation in flight. */
export interface Slot {
  /**
   * Invokes an operation. Without a connection it fails immediately, since it cannot have happened.
   * @param ended called once, after the result is written to the history
   */
  start(choice: Choice, session: SystemSession | null, ended: (ending: Ending) => void): void;
}

interface Labels {
  readonly site?: string;
  readonly vm?: string;
}

export interface Recorder {
  slot(): Slot;
  /** The same history and counts; operations carry these labels. */
  at(labels: Labels): Recorder;
  phase(name: HistoryPhase["phase"]): void;
  lag(lagUs: number): void;
  /** Key-value updates and downtime-measuring requests that are invoked and not yet ended. */
  inFlightWrites(): number;
  inFlight(): number;
  /** Completed operations by result. */
  counts(): { readonly ok: number; readonly fail: number; readonly info: number };
}

export function createRecorder(write: (line: HistoryLine) => void, now: () => Micros): Recorder {
  const counts = { ok: 0, fail: 0, info: 0 };
  let processes = 0;
  let operations = 0;
  let inFlightWrites = 0;
  const slotAt = (labels: Labels): Slot => {
    let ownProcess: number | null = null;
    let underWay: number | null = null;
    return {
      start(choice, session, ended) {
        invariant(underWay === null, "a process has one operation under way");
        ownProcess ??= ++processes;
        const process = ownProcess;
        const op = ++operations;
        underWay = op;
        if (isWrite(choice)) inFlightWrites += 1;
        const at = now();
        const node = session?.nodeFor?.(choice.f) ?? session?.node;
        const place = node === undefined ? labels : { ...labels, node };
        write({ type: "invoke", at, process, op, ...choice, ...place });
        perform(choice, session, (ending) => {
          invariant(underWay === op, "an operation is answered once");
          underWay = null;
          if (ending.kind === "info") ownProcess = null;
          counts[ending.kind] += 1;
          if (isWrite(choice)) inFlightWrites -= 1;
          const line = endLine(ending, choice, { at: now(), process, op });
          write(ending.details === undefined ? line : { ...line, details: ending.details });
          ended(ending);
        });
      },
    };
  };
  const recorderAt = (labels: Labels): Recorder => ({
    slot: () => slotAt(labels),
    at: recorderAt,
    phase: (phase) => write({ type: "phase", at: now(), phase }),
    lag: (lagUs) => write({ type: "lag", at: now(), lagUs }),
    inFlightWrites: () => inFlightWrites,
    inFlight: () => operations - counts.ok - counts.fail - counts.info,
    counts: () => ({ ...counts }),
  });
  return recorderAt({});
}

function perform(
  choice: Choice,
  session: SystemSession | null,
  end: (ending: Ending) => void,
): void {
  if (session === null) end({ kind: "fail", error: "NOT_CONNECTED" });
  else if (choice.workload !== undefined) {
    // The copy keeps the workload's code from changing the history.
    const call = { f: choice.f, key: choice.key, value: toJson(choice.value) };
    session.invoke(OWN_OPERATION, [call], end);
  } else if (choice.f !== "cas") session.invoke(choice.f, argumentsOf(choice), end);
  else session.invoke(choice.f, argumentsOf(choice), (ending) => end(endingOfCas(ending)));
}

function endingOfCas(ending: Ending): Ending {
  if (ending.kind !== "ok") return ending;
  if (ending.value === true) return { kind: "ok", value: null };
  return { kind: "fail", error: `${ABORTED}: the key held another value` };
}

const UPDATES = ["write", "cas", "append", "delete"];

function isWrite({ f, role, workload }: Choice): boolean {
  return role === "probe" || (workload === undefined && UPDATES.includes(f));
}

function endLine(
  ending: Ending,
  { workload }: Choice,
  common: { readonly at: Micros; readonly process: number; readonly op: number },
): HistoryEvent {
  if (ending.kind !== "ok") {
    const failed = { type: ending.kind, ...common, error: hideSecrets(ending.error) };
    return ending.body ? { ...failed, body: excerptOf(ending.body) } : failed;
  }
  const line = { type: "ok", ...common, value: ending.value } as const;
  return workload === undefined ? line : { ...line, workload };
}

/**
 * Lends slots to operations that belong to no particular client. The pool grows to the peak number
 * of concurrent operations.
 */
export function createSlotPool(recorder: Recorder): Slot {
  const free: Slot[] = [];
  return {
    start(choice, session, ended) {
      const slot = free.pop() ?? recorder.slot();
      slot.start(choice, session, (ending) => {
        free.push(slot);
        ended(ending);
      });
    },
  };
}
