/**
 * Restates what an earlier release found in a request file's read. Its reply was not recorded, so
 * each finding becomes the plainest answer that today's checks read in the same way.
 */
import { NO_CONTROLS } from "../packed-reads.ts";
import type { ReadAnswer, ReadDescription } from "../request-details.ts";
import {
  isEarly,
  isFailure,
  meets,
  type OldFinding,
  showingOf,
  showsRemoval,
  showsWrite,
  wholeRangeOf,
} from "./request-findings.ts";
import type { OldAnswer, OldRead } from "./request-schema.ts";

const NOT_FOUND: ReadAnswer = { status: 404, holds: [false], values: [] };
const UNFINISHED: ReadAnswer = { status: 200, holds: [false], values: [] };
/** These concerned the request, and not the invariant that it asked for. */
const REFUSALS: readonly unknown[] = [401, 403, 408, 419, 429, 440];

function failure(error = "no reply"): ReadAnswer {
  return { status: null, holds: [], values: [], error };
}

function restatedInvariant(answer: OldAnswer, { by, expects }: OldRead): ReadAnswer {
  const { status, holds, hasErrors, found = [], error } = answer;
  const restated = { status, holds, values: [], ...(error !== undefined && { error }) };
  if (meets(answer)) return restated;
  if (status === null || REFUSALS.includes(status) || (status >= 300 && status < 400))
    return failure(error);
  const isOwnStatus = by !== "listing" && expects?.[0] !== "2xx" && status < 502;
  if ((status < 300 && !hasErrors) || found.some((it) => it !== "null") || isOwnStatus)
    return { ...restated, status: 200 };
  return { ...restated, ...(hasErrors && { hasErrors }) };
}

class Restatement {
  readonly #read: OldRead;
  readonly #isRemoval: boolean;
  readonly #isCounted: boolean;
  /** The rows of a whole write. */
  readonly #rows: number;

  constructor(read: OldRead, findings: readonly OldFinding[]) {
    const isListing = read.by === "listing";
    const hasParts = findings.some(({ kind }) => kind === "part" || kind === "begun");
    this.#read = read;
    this.#isRemoval = showsRemoval(read);
    this.#isCounted = isListing || findings.some(({ copies }) => copies === 1);
    this.#rows = isListing ? Math.max(wholeRangeOf(read).least, hasParts ? 2 : 1) : 1;
  }

  get whole(): ReadAnswer {
    return this.#withRows(this.#rows);
  }

  /** The answer for a write without its last request. */
  get cut(): ReadAnswer {
    return this.#read.by === "listing" ? this.#withRows(this.#rows - 1) : UNFINISHED;
  }

  #withRows(count: number): ReadAnswer {
    const holds = (this.#read.expects ?? ["2xx"]).map(() => true);
    const row = this.#isCounted ? { value: "{{id}}", ids: count } : { value: "stored" };
    const values = count === 0 ? [] : [{ path: "rows[*]", count, ...row }];
    return { status: this.#isRemoval ? 404 : 200, holds, values };
  }

  /** @param showsNewWrite the read has shown a write that was made after the faults */
  answerOf({ kind, copies = 1, error, answer }: OldFinding, showsNewWrite: boolean): ReadAnswer {
    const { status = 500, hasErrors, isLikeAbsent, isReused } = answer ?? {};
    const failed = { ...failure(error), status, holds: [false], ...(hasErrors && { hasErrors }) };
    const doubted = { ...failure(error), doubt: error ?? "", ...(isReused && { isReused }) };
    if (kind === "whole") return this.#withRows(copies * this.#rows);
    if (kind === "absent") return this.#isRemoval ? UNFINISHED : NOT_FOUND;
    if (kind === "undone") return { ...UNFINISHED, isUndone: true };
    if (kind === "begun") return this.cut;
    if (kind === "doubted") return doubted;
    if (kind === "destroyed") return failed;
    if (kind === "part") return this.#partOf(answer);
    if (answer === undefined || (isFailure(answer) && !isLikeAbsent && !answer.doubt))
      return failure(error);
    return showsNewWrite || isFailure(answer) ? doubted : failed;
  }

  #partOf(answer: OldAnswer | undefined): ReadAnswer {
    const isListing = this.#read.by === "listing";
    if (isListing)
      return {
        ...this.#withRows(1),
        values: [{ path: "part", value: "{{id}}", count: 1, ids: 1 }],
      };
    return { ...UNFINISHED, holds: [...(answer?.holds ?? this.whole.holds), false] };
  }
}

/**
 * @param all the distinct findings. The result has their answers by their index, in place of an id.
 * @param writes how many writes the read was asked for
 */
export function restatedRead(
  read: OldRead,
  all: readonly OldFinding[],
  writes: number,
): ReadDescription {
  const { name, at, by, expects = ["2xx"], allows, proof, controls = {} } = read;
  const { newWrite, atRest, proven = [], exchange, onCopy, failedBetween } = controls;
  const restatement = new Restatement(read, all);
  const { whole, cut } = restatement;
  const isNewShown = showsWrite(newWrite, read);
  const isStalled = newWrite !== undefined && showingOf(newWrite, read, true) !== "error";
  const absent = restatement.answerOf({ kind: "absent" }, false);
  const answers = all.map((it, index) => [index, restatement.answerOf(it, isNewShown)] as const);
  const hasCut = showsRemoval(read) || all.some(({ kind }) => kind === "begun");
  const isFailing = all.some(({ kind }) => kind === "error");
  return {
    ...{ name, at, by, expects, ...(allows && { allows }) },
    proof: {
      whole: by === "invariant" ? [] : [whole],
      young: [],
      unwritten: by === "listing" || showsRemoval(read) ? [] : [NOT_FOUND],
      cut: [...(isEarly(read) ? [whole] : []), ...(hasCut ? [cut] : [])],
    },
    controls: {
      ...NO_CONTROLS,
      proven: proven.map((answer) => (meets(answer) ? whole : absent)),
      newWrite: newWrite === undefined ? [] : [isNewShown ? whole : isStalled ? absent : failure()],
      atRest: atRest === undefined ? [] : [restatedInvariant(atRest, read)],
    },
    answers: Object.fromEntries(answers),
    notes: {
      // Whether the read had found anything at all is decided already.
      size: { rows: writes, entries: Math.max(1, writes) },
      ...(proof?.example && { example: proof.example }),
      ...(exchange && { exchange }),
      ...(isFailing && onCopy && { onCopy }),
      ...(failedBetween && { failedBetween }),
    },
  };
}
