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
  const book: Book = {
    write,
    now,
    processes: 0,
    operations: 0,
    inFlight: 0,
    inFlightWrites: 0,
    counts: { ok: 0, fail: 0, info: 0 },
  };
  const recorderAt = (labels: Labels): Recorder => ({
    slot: () => new RecordedSlot(book, labels),
    at: recorderAt,
    phase: (phase) => write({ type: "phase", at: now(), phase }),
    lag: (lagUs) => write({ type: "lag", at: now(), lagUs }),
    inFlightWrites: () => book.inFlightWrites,
    inFlight: () => book.inFlight,
    counts: () => ({ ...book.counts }),
  });
  return recorderAt({});
}

/** What all slots of a recorder share. */
interface Book {
  readonly write: (line: HistoryLine) => void;
  readonly now: () => Micros;
  processes: number;
  operations: number;
  inFlight: number;
  inFlightWrites: number;
  readonly counts: Record<Ending["kind"], number>;
}

interface UnderWay {
  readonly op: number;
  readonly choice: Choice;
  readonly ended: (ending: Ending) => void;
}

class RecordedSlot implements Slot {
  readonly #book: Book;
  readonly #place: Labels;
  #process: number | null = null;
  #underWay: UnderWay | null = null;

  constructor(book: Book, labels: Labels) {
    this.#book = book;
    this.#place = labels;
  }

  start(choice: Choice, session: SystemSession | null, ended: (ending: Ending) => void): void {
    invariant(this.#underWay === null, "a process has one operation under way");
    const book = this.#book;
    this.#process ??= ++book.processes;
    book.operations += 1;
    const op = book.operations;
    this.#underWay = { op, choice, ended };
    book.inFlight += 1;
    if (isWrite(choice)) book.inFlightWrites += 1;
    const process = this.#process;
    const at = book.now();
    const node = session?.nodeFor?.(choice.f) ?? session?.node;
    const place = node === undefined ? this.#place : { ...this.#place, node };
    book.write({ type: "invoke", at, process, op, ...choice, ...place });
    if (session === null) this.#end({ kind: "fail", error: "NOT_CONNECTED" });
    else if (choice.workload === undefined)
      session.invoke(choice.f, argumentsOf(choice), this.#answered);
    else {
      // The copy keeps the workload's code from changing the history.
      const call = { f: choice.f, key: choice.key, value: toJson(choice.value) };
      session.invoke(OWN_OPERATION, [call], this.#answered);
    }
  }

  readonly #answered = (ending: Ending): void => {
    const choice = this.#underWay?.choice;
    invariant(choice !== undefined, "an operation is answered once");
    const isCas = choice.workload === undefined && choice.f === "cas";
    if (!isCas || ending.kind !== "ok") this.#end(ending);
    else if (ending.value === true) this.#end({ kind: "ok", value: null });
    else this.#end({ kind: "fail", error: `${ABORTED}: the key held another value` });
  };

  #end(ending: Ending): void {
    const book = this.#book;
    const underWay = this.#underWay;
    const process = this.#process;
    invariant(underWay !== null && process !== null, "only what was begun ends");
    const { op, choice, ended } = underWay;
    this.#underWay = null;
    if (ending.kind === "info") this.#process = null;
    book.counts[ending.kind] += 1;
    book.inFlight -= 1;
    if (isWrite(choice)) book.inFlightWrites -= 1;
    const line = endLine(ending, choice, { at: book.now(), process, op });
    book.write(ending.details === undefined ? line : { ...line, details: ending.details });
    ended(ending);
  }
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
