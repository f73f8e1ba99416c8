/**
 * Asks a request file's reads for the writes of a live cluster, after one recovery. It collects the
 * same answers and controls as the read-back of a run, and harness/check/requests judges them.
 */
import { canShowHalfDone } from "../../../../harness/check/durability/atomicity.ts";
import { impartialOf, promisedOf } from "../../../../harness/check/requests/allowances.ts";
import { isServed, wholeOf } from "../../../../harness/check/requests/answers.ts";
import { isStalled } from "../../../../harness/check/requests/read-state.ts";
import {
  errorOf,
  FinalRead,
  fateOf,
  isUnanswered,
  type Reading,
} from "../../../../harness/check/requests/readings.ts";
import { tablesOf } from "../../../../harness/check/requests/tables.ts";
import { NO_CONTROLS } from "../../../../harness/record/packed-reads.ts";
import type { ReadAnswer, ReadDescription } from "../../../../harness/record/request-details.ts";
import { entriesIn, Inquiry } from "../../../../harness/workload/requests/sending/inquiry.ts";
import type { Reader } from "../../../../harness/workload/requests/sending/reader.ts";
import { stageOf, type Write } from "../../../../harness/workload/requests/sending/write.ts";
import { hasSharedAddress, type LiveProof } from "./live-proof.ts";

/** As in a run's figures, an acknowledged write is lost if any part of it is. */
export type Outcome =
  | { readonly kind: "intact" | "lost" | "half-done" }
  | { readonly kind: "unread"; readonly why: string };

export interface Findings {
  /** It lacks an open write for which no read can be asked. */
  readonly outcomes: ReadonlyMap<Write, Outcome>;
  /** The names of the reads and tables. */
  readonly reads: readonly string[];
  /** The tables that writes add to without their id. */
  readonly unchecked: readonly string[];
  readonly showsHalfDone: boolean;
}

/** A run tests a listing that has stopped growing on a fresh copy of the stack. */
const NO_COPY = { error: "a live cluster has no fresh copy" };

/** A table that only old writes have reached may be filled by a job that has not run since. */
function unlessAwaited(reading: Reading): Reading {
  const { fate, read, comparison } = reading;
  const isLate = read.by === "rows" && wholeOf(read).every(({ values }) => values.length === 0);
  if (fate !== "absent" || !isLate || !isStalled(comparison)) return reading;
  return { ...reading, fate: "unread", doubt: "only old writes have rows there so far" };
}

export class Survey {
  readonly reader: Reader;
  readonly #inquiries: readonly Inquiry[];
  readonly #unchecked: readonly string[];
  readonly #old: readonly Write[];
  readonly #fresh: Write;
  readonly #unwritten = new Map<Inquiry, readonly ReadAnswer[]>();
  readonly #afterLogin = new Map<Inquiry, readonly ReadAnswer[]>();
  #hasBegun = false;

  /**
   * @param old the oldest writes, which show what slow work makes of a write
   * @param fresh acknowledged after the recovery. It shows that the reads still work
   */
  constructor(
    reader: Reader,
    { reads, unchecked }: LiveProof,
    old: readonly Write[],
    fresh: Write,
  ) {
    this.reader = reader;
    this.#inquiries = reads.map((read) => new Inquiry(reader, read));
    this.#unchecked = unchecked;
    this.#old = old;
    this.#fresh = fresh;
  }

  /** Sends one request at a time, to leave the application to its clients. */
  async read(writes: readonly Write[]): Promise<Findings> {
    const isFirst = !this.#hasBegun;
    this.#hasBegun = true;
    const asked = [...new Set([this.#fresh, ...(isFirst ? this.#old : []), ...writes])];
    for (const inquiry of this.#inquiries) await this.#ask(inquiry, asked);
    if (isFirst) await this.#testLogin();
    for (const inquiry of this.#inquiries)
      if (!this.#unwritten.get(inquiry)?.length)
        this.#unwritten.set(inquiry, await inquiry.askUnwritten(this.#fresh));
    const all = this.#inquiries.map((inquiry) => this.#describe(inquiry));
    const finals = all.flatMap((read) => tablesOf(read, all)).map((read) => new FinalRead(read));
    const comparisons = finals.map(({ comparison }) => comparison);
    return {
      outcomes: new Map(
        writes.flatMap((write) => this.#outcomeOf(write, finals).map((it) => [write, it] as const)),
      ),
      reads: comparisons.map(({ read }) => read.name),
      unchecked: this.#unchecked,
      showsHalfDone: this.#unchecked.length === 0 && canShowHalfDone(comparisons),
    };
  }

  /** After a request without a reply, the other writes get its answer, and no timeout each. */
  async #ask(inquiry: Inquiry, all: readonly Write[]): Promise<void> {
    const writes = all.filter((write) => write.isOpen !== true || inquiry.canAsk(write));
    if (inquiry.read.ownParts.length === 0) return inquiry.ask(writes);
    let silence: ReadAnswer | undefined;
    for (const write of writes) {
      if (silence === undefined) await inquiry.ask([write]);
      else inquiry.answers.set(write.id, silence);
      const answer = inquiry.answers.get(write.id);
      if (answer?.status === null && inquiry.canAsk(write)) silence = answer;
    }
  }

  /** To a login that has expired, an application may show nothing. A new one may see no old write. */
  async #testLogin(): Promise<void> {
    const { application, via } = this.reader;
    const isShown = this.#inquiries.every((inquiry) => inquiry.shows(this.#fresh));
    if (!application.hasLogin || (isShown && application.renewals === 0)) return;
    await application.renewLogin(via);
    for (const inquiry of this.#inquiries.filter((it) => it.shows(this.#fresh))) {
      const again = new Inquiry(this.reader, inquiry.read);
      await again.ask([this.#fresh]);
      this.#afterLogin.set(inquiry, again.answersFor([this.#fresh]));
    }
  }

  #describe(inquiry: Inquiry): ReadDescription {
    const { description, listing, hasDisplaced, read } = inquiry;
    const byStage = (writes: readonly Write[]): readonly (readonly ReadAnswer[])[] =>
      description.proof.stages.map((_, stage) =>
        inquiry.answersFor(
          writes.filter((write) => stageOf(write, this.reader.application.file) === stage),
        ),
      );
    const controls = {
      ...NO_CONTROLS,
      proven: byStage(this.#old),
      fresh: byStage([this.#fresh]),
      newWrite: inquiry.answersFor([this.#fresh]),
      unwritten: this.#unwritten.get(inquiry) ?? [],
      afterLogin: this.#afterLogin.get(inquiry) ?? [],
    };
    const size = { rows: listing.rows, entries: entriesIn(listing) };
    const ofListing = read.by === "listing" && {
      size,
      onCopy: NO_COPY,
      ...(hasDisplaced && { hasDisplaced }),
    };
    const answers = [...inquiry.answers].map(([id, answer]): readonly [number, ReadAnswer] => [
      id,
      hasSharedAddress(read) && isServed(answer) ? { ...answer, isReused: true } : answer,
    ]);
    const notes = { ...description.notes, ...ofListing };
    return { ...description, controls, notes, answers: Object.fromEntries(answers) };
  }

  #outcomeOf(write: Write, finals: readonly FinalRead[]): readonly Outcome[] {
    const { length } = this.reader.application.file.writes;
    const progress = write.progress ?? { acknowledged: length, sent: length };
    const all = finals
      .flatMap((read) => read.readingOf(`${write.id}`, progress))
      .map(unlessAwaited);
    // A table that may lose its rows at any age, as a cache does, says nothing about a write.
    const promised = promisedOf(all, undefined);
    const readings = write.isOpen === true ? impartialOf(promised) : promised;
    if (readings.length === 0)
      return write.isOpen === true ? [] : [{ kind: "unread", why: "no read must keep a write" }];
    const fate = fateOf(readings, progress, length);
    if (fate === "lost" || fate === "half-done")
      return [{ kind: write.isOpen === true ? fate : "lost" }];
    const unanswered = readings.find(isUnanswered);
    if (unanswered === undefined) return [{ kind: "intact" }];
    return [{ kind: "unread", why: `${unanswered.read.name}: ${errorOf(unanswered)}` }];
  }
}
