/**
 * Asks every read of a `.http` request file for the writes, after the faults, and waits while a
 * write is not settled. An open write is one that got no acknowledgement. The reads run side by
 * side, so they share the wait for queues. The result is what they returned, without a judgment.
 */
import { fateOf, type Reading } from "../../../check/requests/readings.ts";
import {
  isFailure,
  meets,
  rangeOf,
  showingOf,
  wholeRangeOf,
} from "../../../check/requests/showing.ts";
import { counted } from "../../../check/shared/wording.ts";
import type { ReadControls, ReadDescription } from "../../../record/request-details.ts";
import { PROGRESS_EVERY_MS, readProgress } from "../../read-back/read-progress.ts";
import { isTracing, statesInvariant } from "../proof/proof.ts";
import type { Write } from "../sending/application.ts";
import { entriesIn } from "../sending/ids.ts";
import {
  askAll,
  awaitShown,
  DRAINS_MAX,
  distinct,
  drain,
  Inquiry,
  NO_WRITE,
  type Pending,
} from "../sending/inquiry.ts";
import { quote } from "../sending/quotes.ts";
import { type Reader, writeSome } from "../sending/reader.ts";
import type { Read } from "../syntax/request.ts";
import { type Trial, tryOnCopy } from "./capacity.ts";
import type { ListingWatch } from "./listing-watch.ts";

export interface ReadBackSetting extends Trial {
  readonly reader: Reader;
  /** How long to wait for a write that is not whole, after the last one has settled. */
  readonly drainMs: number;
  /** The application's count of new logins before the first of the writes. */
  readonly renewalsBefore: number;
  /** Empty if the system can be copied. */
  readonly watches: ReadonlyMap<Read, ListingWatch>;
}

/**
 * If a count occurs by chance, the further writes would have it this often on average. They then
 * miss it in under 1 % of runs.
 */
const EXPECTED_BY_CHANCE = 5;

export class ReadBack {
  readonly inquiries: readonly Inquiry[];
  /** Those that the read-back has sent itself. */
  readonly newWrites: Write[] = [];
  readonly #setting: ReadBackSetting;
  readonly #writes: readonly Write[];
  readonly #tracing: readonly Inquiry[];
  readonly #controls = new Map<Inquiry, ReadControls>();
  #newWrite: Write | undefined;

  /** @param writes the acknowledged ones, and the open ones that were sent in full */
  constructor(writes: readonly Write[], setting: ReadBackSetting) {
    const { reader } = setting;
    this.#setting = setting;
    this.#writes = writes;
    this.inquiries = reader.application.file.reads.map((read) => new Inquiry(reader, read));
    this.#tracing = this.inquiries.filter(isTracing);
  }

  describe(inquiry: Inquiry): ReadDescription {
    return { ...inquiry.description, controls: this.#controls.get(inquiry) ?? {} };
  }

  /** The writes that this read is asked for. An open write may lack a reply that it needs. */
  askedOf(inquiry: Inquiry, writes = this.#writes): readonly Write[] {
    if (!isTracing(inquiry)) return [];
    return writes.filter((write) => !write.isOpen || inquiry.canAsk(write));
  }

  /** The writes that are neither whole nor, if they are open, absent. */
  unsettled(): readonly Write[] {
    return [...new Set(this.#tracing.flatMap(this.#pending))].filter((it) => it !== NO_WRITE);
  }

  async run(): Promise<void> {
    const { reader, onProgress } = this.#setting;
    const tracing = this.#tracing;
    const byId = tracing.filter(({ read }) => read.by !== "listing");
    await this.#writeLast();
    const total = byId.reduce((sum, inquiry) => sum + this.askedOf(inquiry).length, 0);
    const onRead = readProgress(total, () => reader.now(), onProgress);
    for (const inquiry of byId) inquiry.onRead = onRead;
    await askAll(tracing, (inquiry) => this.askedOf(inquiry));
    for (const inquiry of byId) inquiry.onRead = undefined;
    await this.#compareCounts();
    await this.#awaitSettled();
    const hasUnsettled = this.inquiries.some((inquiry) => this.#pending(inquiry).length > 0);
    if (hasUnsettled && !reader.isClosed()) await this.#testReads();
    for (const inquiry of this.inquiries) this.#noteEnd(inquiry);
  }

  #note(inquiry: Inquiry, controls: ReadControls): void {
    this.#controls.set(inquiry, { ...this.#controls.get(inquiry), ...controls });
  }

  #noteEnd(inquiry: Inquiry): void {
    const { answers, listing, hasDisplaced, description, last } = inquiry;
    const atRest = statesInvariant(inquiry) ? answers.get(NO_WRITE.id) : undefined;
    const newWrite = this.#newWrite && (answers.get(this.#newWrite.id) ?? atRest);
    const size = { rows: listing.rows || listing.counts.size, entries: entriesIn(listing) };
    this.#note(inquiry, {
      ...(atRest && { atRest }),
      ...(atRest?.error && last?.failure && { exchange: quote(last, this.#setting.reader) }),
      ...(newWrite && { newWrite }),
      ...(description.by === "listing" && { size, ...(hasDisplaced && { hasDisplaced }) }),
    });
  }

  /**
   * In a queue, a new write comes after the parts and second copies of the others. It also pushes
   * them out of a page's newest entries, and an old row out of a listing that is full.
   */
  async #writeLast(): Promise<void> {
    const { reader } = this.#setting;
    const { application, via } = reader;
    const { provenWrites, cutWrite } = application;
    await askAll(this.#tracing, () => provenWrites);
    for (const inquiry of this.#tracing)
      this.#note(inquiry, { proven: distinct(inquiry.answersFor(provenWrites)) });
    await this.#writeNew(1);
    const isBlind = (inquiry: Inquiry): boolean => !this.#showsNewWrite(inquiry);
    // To a login that has expired, an application may show an empty list.
    const renewals = application.renewals;
    if (this.#tracing.some(isBlind)) await application.renewLogin(via);
    if (application.renewals > renewals) await this.#writeNew(1);
    for (const inquiry of this.#tracing) {
      const like = inquiry.read.by === "listing" ? [] : provenWrites.slice(0, 1);
      const asked = like.map((write) => inquiry.unwrittenLike(write));
      await inquiry.ask(asked);
      const [unwritten] = inquiry.answersFor(asked);
      if (unwritten !== undefined) this.#note(inquiry, { unwritten });
      // The proof's cut write may have been in a queue when the proof asked for it.
      if (cutWrite === undefined || !inquiry.canAsk(cutWrite)) continue;
      await inquiry.ask([cutWrite]);
      const cut = inquiry.answers.get(cutWrite.id);
      if (cut !== undefined) this.#note(inquiry, { cut });
    }
  }

  /** Sends writes that no fault hits, and waits until they have as many rows as those of the proof. */
  async #writeNew(count: number, inquiries = this.#tracing): Promise<void> {
    const { reader } = this.#setting;
    const fresh = await writeSome(reader, count, reader.now() + reader.lagMs);
    const padding = await writeSome(
      reader,
      fresh.length > 0 ? reader.application.lessons.newest : 0,
    );
    const awaited = [...fresh, ...padding.slice(-1)];
    const sentAt = reader.now();
    this.newWrites.push(...fresh, ...padding);
    const isBehind = (inquiry: Inquiry, write: Write): boolean => {
      const { description, answers } = inquiry;
      const proven = description.proof?.isUnsteady ? [] : this.#controls.get(inquiry)?.proven;
      const least = Math.max(rangeOf(proven)?.least ?? 0, wholeRangeOf(description).least);
      return !inquiry.shows(write) || (answers.get(write.id)?.count ?? 0) < least;
    };
    const pending: Pending = (inquiry) =>
      awaited.filter((write) => inquiry.canAsk(write) && isBehind(inquiry, write));
    const onWait = (): void => {
      for (const inquiry of inquiries.filter((it) => pending(it).length > 0)) {
        const { behindMs = 0 } = this.#controls.get(inquiry) ?? {};
        this.#note(inquiry, { behindMs: Math.max(behindMs, reader.now() - sentAt) });
      }
    };
    await drain({ reader, inquiries, onWait }, pending);
    // A page has its newest entries more often, and may show a random one too.
    const withSurplus: Pending = ({ answers, description }) =>
      fresh.filter(({ id }) => (answers.get(id)?.count ?? 0) > wholeRangeOf(description).most);
    await askAll(inquiries, withSurplus);
    await askAll(inquiries, withSurplus);
    if (inquiries === this.#tracing) this.#newWrite = fresh.at(-1);
    for (const inquiry of inquiries) {
      const { undisturbed = [] } = this.#controls.get(inquiry) ?? {};
      this.#note(inquiry, {
        undisturbed: distinct([...undisturbed, ...inquiry.answersFor(fresh)]),
      });
    }
  }

  #showsNewWrite(inquiry: Inquiry): boolean {
    return this.#newWrite !== undefined && inquiry.shows(this.#newWrite);
  }

  readingsOf({ id, isOpen }: Write): readonly Reading[] {
    return this.#tracing.flatMap((inquiry) => {
      const answer = inquiry.answers.get(id);
      const read = this.describe(inquiry);
      return answer === undefined
        ? []
        : { read, answer, showing: showingOf(answer, read, !isOpen) };
    });
  }

  /** An open write may also be rolled back, so each of its reads is asked again. */
  readonly #pending: Pending = (inquiry) => {
    const isBroken = statesInvariant(inquiry) && !inquiry.answersFor([NO_WRITE]).some(meets);
    const read = this.describe(inquiry);
    const unsettled = this.askedOf(inquiry).filter((write) => {
      if (write.isOpen) return !isAtRest(this.readingsOf(write));
      const answer = inquiry.answers.get(write.id);
      return answer !== undefined && showingOf(answer, read, true) !== "whole";
    });
    return isBroken ? [NO_WRITE, ...unsettled] : unsettled;
  };

  async #awaitSettled(): Promise<void> {
    const { reader, drainMs } = this.#setting;
    // No wait brings back what a full listing has dropped.
    const pending: Pending = (inquiry) =>
      this.#pending(inquiry).filter(
        (write) => write === NO_WRITE || (!inquiry.hasDisplaced && inquiry.canAsk(write)),
      );
    const onWait = this.#progressOf(pending);
    const wait = { reader, inquiries: this.inquiries, patienceMs: drainMs, onWait };
    const awaited = new Set<Write>();
    for (;;) {
      const added = this.inquiries.flatMap(pending).filter((write) => !awaited.has(write));
      if (added.length === 0 || reader.isClosed()) return;
      for (const write of added) awaited.add(write);
      if (!(await drain(wait, pending))) break;
      if (added.every((write) => write === NO_WRITE)) return;
      if (!this.inquiries.flatMap(pending).includes(NO_WRITE)) awaited.delete(NO_WRITE);
      // A queue that has delivered one write may also have doubled another, or begun an open one.
      await Promise.all(this.#tracing.map((inquiry) => this.#askAgain(inquiry)));
      await askAll(this.inquiries.filter(statesInvariant), () => [NO_WRITE]);
    }
    for (const inquiry of this.#tracing) this.#note(inquiry, { gaveUpMs: DRAINS_MAX * drainMs });
  }

  /** A read that fails now takes back no answer. */
  async #askAgain(inquiry: Inquiry): Promise<void> {
    const before = new Map(inquiry.answers);
    if (!inquiry.hasDisplaced) await inquiry.ask(this.askedOf(inquiry));
    for (const [id, answer] of before) {
      const now = inquiry.answers.get(id) ?? answer;
      if (showingOf(now, inquiry.description, true) === "error") inquiry.answers.set(id, answer);
    }
  }

  #progressOf(pending: Pending): (leftMs: number) => void {
    const { reader, onProgress } = this.#setting;
    let reportedAt = Number.NEGATIVE_INFINITY;
    return (leftMs) => {
      if (reader.now() < reportedAt + PROGRESS_EVERY_MS) return;
      reportedAt = reader.now();
      const writes = new Set(this.inquiries.flatMap(pending));
      const hasInvariant = writes.delete(NO_WRITE);
      const what = [
        writes.size > 0 && counted(writes.size, "write"),
        hasInvariant && "an invariant",
      ];
      onProgress(
        `waiting up to ${Math.ceil(leftMs / 1_000)} s for ${what.filter(Boolean).join(" and ")} to settle (--workload-option drainMs)`,
      );
    };
  }

  /** A count that differs from the proof's may do so without any fault. More new writes show that. */
  async #compareCounts(): Promise<void> {
    const oddOf = (inquiry: Inquiry): number => {
      const read = this.describe(inquiry);
      const answers = inquiry.answersFor(this.#writes).filter(meets);
      return answers.filter((it) => ["more", "part"].includes(showingOf(it, read, true))).length;
    };
    const inquiries = this.#tracing.filter((inquiry) => oddOf(inquiry) > 0);
    if (inquiries.length === 0) return;
    const { length } = this.#writes;
    const size = Math.ceil((EXPECTED_BY_CHANCE * length) / Math.min(...inquiries.map(oddOf)));
    await this.#writeNew(Math.min(size, length), inquiries);
  }

  /** Finds out with one more write whether the reads still work. */
  async #testReads(): Promise<void> {
    const { reader, renewalsBefore, watches } = this.#setting;
    const { application, via } = reader;
    await this.#writeNew(1);
    const newWrite = this.#newWrite;
    if (newWrite === undefined) return;
    const failedOf: Pending = (inquiry) =>
      this.#pending(inquiry).filter(({ id }) => isFailure(inquiry.answers.get(id) ?? NO_REPLY));
    await askAll(this.inquiries, failedOf);
    const missing = this.#tracing.filter((inquiry) => this.#pending(inquiry).length > 0);
    for (const inquiry of missing.filter(({ read }) => read.by === "listing")) {
      const failedBetween = watches.get(inquiry.read)?.failedBetween;
      const isFailing = failedOf(inquiry).length > 0;
      const hasStopped = !this.#showsNewWrite(inquiry) && inquiry.last?.failure === null;
      const mayBeFull = hasStopped && !inquiry.hasDisplaced && inquiry.listing.counts.size > 0;
      if (isFailing && failedBetween !== undefined) this.#note(inquiry, { failedBetween });
      else if (isFailing || mayBeFull) {
        const writes = isFailing ? application.writesSent : undefined;
        this.#note(inquiry, { onCopy: await tryOnCopy(inquiry, writes, this.#setting) });
      }
    }
    const seeing = missing.filter((inquiry) => this.#showsNewWrite(inquiry));
    if (application.renewals === renewalsBefore || seeing.length === 0) return;
    await application.renewLogin(via);
    for (const inquiry of seeing) {
      const again = new Inquiry(reader, inquiry.read);
      await awaitShown({ reader, inquiries: [again] }, [newWrite]);
      this.#note(inquiry, { afterLogin: again.answers.get(newWrite.id) ?? NO_REPLY });
    }
  }
}

const NO_REPLY = { status: null, holds: [], count: 0 } as const;

/** Whether an open write is whole, absent or cut, with an answer from each read. */
function isAtRest(readings: readonly Reading[]): boolean {
  return readings.length === 0 || ["whole", "absent", "cut"].includes(fateOf(readings, false));
}
