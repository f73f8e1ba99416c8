/**
 * The writes that no fault has hit, with which the read-back compares the others: those of the
 * proof, and new ones. A new write becomes a reference once it has settled. That is when its reply
 * is like those of the proof's writes, or has had the time to become so.
 */
import { showsWrite } from "../../../check/requests/answers.ts";
import { Comparison } from "../../../check/requests/comparison.ts";
import { fateOf, type Reading, readingBy } from "../../../check/requests/readings.ts";
import type { Yardstick } from "../../../check/requests/yardstick.ts";
import { NO_CONTROLS } from "../../../record/packed-reads.ts";
import type { ReadAnswer, ReadControls, ReadDescription } from "../../../record/request-details.ts";
import { BURST } from "../proof/whole-writes.ts";
import { askAll, awaitShown, DRAINS_MAX, drain, type Pending } from "../sending/drain.ts";
import type { Inquiry } from "../sending/inquiry.ts";
import { IN_FLIGHT, type Reader, writeSome, writeTogether } from "../sending/reader.ts";
import type { Write } from "../sending/write.ts";

type Likeness = (answer: ReadAnswer) => boolean;

export class References {
  /** Every write that the read-back has had acknowledged, in order. */
  readonly newWrites: Write[] = [];
  /** New writes that the application has refused, once they have settled. */
  readonly refused: Write[] = [];
  /** How old the first new write was at its first reading. */
  firstReadMs: number | undefined;
  readonly #reader: Reader;
  readonly #inquiries: readonly Inquiry[];
  readonly #fresh: Write[] = [];
  /** The first new writes, which are also the oldest. */
  #first: readonly Write[] = [];
  #firstSentMs = 0;
  /** How long those took to settle. */
  #settlingMs = 0;
  /** The answers for the proof's writes when new writes were last compared with them. */
  readonly #compared = new Map<Inquiry, readonly ReadAnswer[]>();
  readonly #absent = new Map<Inquiry, Pick<ReadControls, "unwritten" | "cut">>();
  readonly #comparisons = new Map<Inquiry, Comparison>();

  /** @param inquiries those that follow single writes */
  constructor(reader: Reader, inquiries: readonly Inquiry[]) {
    this.#reader = reader;
    this.#inquiries = inquiries;
  }

  get count(): number {
    return this.#fresh.length;
  }

  get firstWrite(): Write | undefined {
    return this.#first[0];
  }

  /** Whether any read has shown a new write. Otherwise further ones could explain nothing. */
  get works(): boolean {
    return this.#inquiries.some((inquiry) => this.isShownBy(inquiry));
  }

  isShownBy(inquiry: Inquiry): boolean {
    return this.#first.some((write) => inquiry.shows(write));
  }

  get #proven(): readonly Write[] {
    return this.#reader.application.provenWrites;
  }

  describe(inquiry: Inquiry): ReadDescription {
    const { description } = inquiry;
    const controls = {
      ...NO_CONTROLS,
      ...this.#absent.get(inquiry),
      proven: inquiry.answersFor(this.#proven),
      fresh: inquiry.answersFor(this.#fresh),
      young: inquiry.earlier,
    };
    const { firstReadMs } = this;
    const notes = { ...description.notes, ...(firstReadMs !== undefined && { firstReadMs }) };
    return { ...description, controls, notes };
  }

  comparisonOf(inquiry: Inquiry): Comparison {
    const comparison = this.#comparisons.get(inquiry) ?? new Comparison(this.describe(inquiry));
    this.#comparisons.set(inquiry, comparison);
    return comparison;
  }

  readingsOf({ id }: Write): readonly Reading[] {
    return this.#inquiries.flatMap((inquiry) => {
      const answer = inquiry.answers.get(id);
      return answer === undefined ? [] : readingBy(this.comparisonOf(inquiry), answer);
    });
  }

  /**
   * Sends the first new writes. In a queue, they come after the parts and second copies of the
   * others. They also push an old row out of a listing that is full.
   */
  async begin(): Promise<void> {
    const { application, via } = this.#reader;
    await this.#ask(this.#proven);
    await this.#sendFirst();
    // To a login that has expired, an application may show an empty list.
    const { renewals } = application;
    if (!this.#inquiries.every((inquiry) => this.isShownBy(inquiry)))
      await application.renewLogin(via);
    if (application.renewals > renewals) await this.#sendFirst();
    await this.#askAbsent();
  }

  /** Reads the oldest of each group again, or with `isWhole` all of them. */
  async refresh(isWhole = false): Promise<void> {
    const few = [...this.#proven.slice(0, 1), ...this.#first.slice(0, 1)];
    await this.#ask(isWhole ? [...this.#proven, ...this.#fresh, ...this.refused] : few);
  }

  /**
   * Waits until the first new writes have settled. If the proof's writes have changed since the
   * faults began, that may be a matter of age. The new ones then get as old as the youngest write
   * that has changed too.
   */
  async age(writes: readonly Write[], onWait: (leftMs: number) => void): Promise<void> {
    const reader = this.#reader;
    const isFirst = this.#fresh.length === 0;
    const ages = this.#inquiries.flatMap((inquiry) => this.#ageOfChange(inquiry, writes) ?? []);
    for (const inquiry of this.#inquiries)
      this.#compared.set(inquiry, inquiry.answersFor(this.#proven));
    if (!isFirst && ages.length === 0) return;
    const ageMs = Math.min(Math.max(0, ...ages), DRAINS_MAX * reader.lagMs);
    const hasSettled = await this.#settle(this.#first, this.#firstSentMs + ageMs, onWait);
    if (hasSettled && ages.length > 0) this.#settlingMs = reader.now() - this.#firstSentMs;
    if (isFirst) await this.#outnumber(writes);
    if (isFirst) this.#fresh.push(...this.#first);
    await this.#ask(isFirst ? [] : [...this.#proven, ...this.#fresh]);
  }

  /** Sends further new writes as the load does, several at a time, and waits until they settle. */
  async add(count: number, untilMs: number): Promise<void> {
    const reader = this.#reader;
    const { acknowledged, refused } = await writeTogether(reader, count, untilMs);
    this.newWrites.push(...acknowledged);
    await this.#ask(acknowledged);
    await this.#settle(acknowledged, reader.now() + this.#settlingMs);
    this.#fresh.push(...acknowledged);
    await this.#ask([...this.#first, ...refused]);
    const isUnderWay = (write: Write): boolean =>
      fateOf(this.readingsOf(write), false) === "half-done";
    await drain({ reader, inquiries: this.#inquiries }, (inquiry) =>
      refused.filter((write) => inquiry.canAsk(write) && isUnderWay(write)),
    );
    this.refused.push(...refused);
  }

  /**
   * An application may keep a part, such as a log, only for its newest writes. So as many writes
   * follow the first new ones as have followed the youngest write that has lost the part.
   */
  async #outnumber(writes: readonly Write[]): Promise<void> {
    const reader = this.#reader;
    const places = this.#inquiries.flatMap((inquiry) => {
      const comparison = this.comparisonOf(inquiry);
      const { whole } = comparison.read.proof;
      const before = comparison.yardstickOf(whole, []);
      const lacksPart = (answer: ReadAnswer): boolean =>
        showsWrite(answer, comparison.read) && comparison.damageBy(before, answer).length > 0;
      const hasLostPart = (write: Write): boolean => inquiry.answersFor([write]).some(lacksPart);
      const isUnexplained = this.#proven.some(hasLostPart) && !this.#first.some(hasLostPart);
      return isUnexplained ? writes.findLastIndex(hasLostPart) : [];
    });
    if (places.length === 0) return;
    const count = writes.length - Math.min(...places) + this.newWrites.length;
    const { acknowledged } = await writeTogether(reader, count, reader.now() + reader.lagMs);
    this.newWrites.push(...acknowledged);
    await this.#ask(this.#first);
  }

  /** Their refusals do not count: a fault may have left connections that fail once. */
  async #sendFirst(): Promise<void> {
    const reader = this.#reader;
    const inquiries = this.#inquiries;
    const first = await writeSome(reader, 1, reader.now() + reader.lagMs);
    this.#firstSentMs = reader.now();
    for (const inquiry of inquiries) inquiry.watch(first);
    await this.#ask(first);
    this.firstReadMs = reader.now() - this.#firstSentMs;
    const isEnough = first.length === 0 || reader.isEmulated === true;
    const count = isEnough ? 0 : Math.min(IN_FLIGHT, Math.ceil(reader.rate));
    const { acknowledged } = await writeTogether(reader, count);
    for (const inquiry of inquiries) inquiry.watch(acknowledged);
    this.#first = [...first, ...acknowledged];
    this.newWrites.push(...this.#first);
    await awaitShown({ reader, inquiries }, this.#first);
  }

  async #askAbsent(): Promise<void> {
    const { cutWrite } = this.#reader.application;
    const [like] = this.#proven;
    for (const inquiry of this.#inquiries) {
      const unwritten = like === undefined ? [] : await inquiry.askUnwritten(like);
      // The proof's cut write may have been in a queue when the proof asked for it.
      const cuts = cutWrite !== undefined && inquiry.canAsk(cutWrite) ? [cutWrite] : [];
      await inquiry.ask(cuts);
      this.#absent.set(inquiry, { unwritten, cut: inquiry.answersFor(cuts) });
    }
    this.#comparisons.clear();
  }

  /** A read that fails now takes back no answer. */
  async #ask(writes: readonly Write[]): Promise<void> {
    const before = this.#inquiries.map((it) => writes.map(({ id }) => it.answers.get(id)));
    await askAll(this.#inquiries, (inquiry) => writes.filter((write) => inquiry.canAsk(write)));
    for (const [place, { answers }] of this.#inquiries.entries())
      for (const [index, { id }] of writes.entries()) {
        const earlier = before[place]?.[index];
        if (earlier !== undefined && answers.get(id)?.status === null) answers.set(id, earlier);
      }
    this.#comparisons.clear();
  }

  /** Undefined if the proof's writes are as they were. */
  #ageOfChange(inquiry: Inquiry, writes: readonly Write[]): number | undefined {
    const comparison = this.comparisonOf(inquiry);
    const before = this.#compared.get(inquiry) ?? inquiry.description.proof.whole;
    const isLikeProven = this.#likenessOf(inquiry, before);
    const earlier = comparison.yardstickOf(before, []);
    const isAsBefore = (answer: ReadAnswer): boolean =>
      comparison.damageBy(earlier, answer).length === 0;
    if (before.every(isLikeProven) && inquiry.answersFor(this.#proven).some(isAsBefore))
      return undefined;
    const youngest = writes.findLast(
      (write) => write.atMs !== undefined && inquiry.answersFor([write]).some(isLikeProven),
    );
    return this.#reader.now() - (youngest?.atMs ?? this.#reader.application.provenAtMs);
  }

  /**
   * Its result tells whether a reply is like those that the proof's writes have now. It must have
   * no damage, and have come as far at each path where those have moved on since `before`.
   */
  #likenessOf(inquiry: Inquiry, before: readonly ReadAnswer[]): Likeness {
    const comparison = this.comparisonOf(inquiry);
    const { read } = comparison;
    const { proven } = read.controls;
    const isAbsent: Likeness = (answer) => comparison.findingOf(answer).fate === "absent";
    if (proven.length > 0 && read.by !== "listing" && proven.every(isAbsent)) return isAbsent;
    const shown = proven.filter((answer) => showsWrite(answer, read));
    const yardstick = comparison.yardstickOf(shown, [...read.proof.young, ...read.proof.whole]);
    const moved = pathsUnlike(yardstick, before);
    // A clock keeps moving.
    for (const path of pathsUnlike(yardstick, this.#compared.get(inquiry) ?? [])) {
      if (before !== this.#compared.get(inquiry)) moved.delete(path);
    }
    return (answer) =>
      showsWrite(answer, read) &&
      comparison.damageBy(yardstick, answer).length === 0 &&
      !yardstick.unusualIn(answer).some(({ path }) => moved.has(path));
  }

  /** @returns whether they have all become like the proof's writes */
  async #settle(
    writes: readonly Write[],
    fromMs: number,
    onWait?: (leftMs: number) => void,
  ): Promise<boolean> {
    const reader = this.#reader;
    const inquiries = this.#inquiries;
    const left = new Map(inquiries.map((it) => [it, writes.filter((write) => it.canAsk(write))]));
    const pending: Pending = (inquiry) => {
      const isLikeProven = this.#likenessOf(inquiry, inquiry.description.proof.whole);
      const unlike = left
        .get(inquiry)
        ?.filter((it) => !inquiry.answersFor([it]).some(isLikeProven));
      left.set(inquiry, unlike ?? []);
      return unlike ?? [];
    };
    const hasSettled = (): boolean => inquiries.every((inquiry) => pending(inquiry).length === 0);
    if (hasSettled()) return true;
    // A page may repeat its newest entries. The proof's writes have had a burst after them.
    const isListed = (inquiry: Inquiry): boolean =>
      inquiry.habits.namesOthers === true && pending(inquiry).some((it) => inquiry.shows(it));
    if (inquiries.some(isListed)) {
      const { acknowledged } = await writeTogether(reader, BURST, reader.now() + reader.lagMs);
      this.newWrites.push(...acknowledged);
    }
    const prepare = (): Promise<void> => this.#ask(this.#proven.slice(0, 1));
    await drain({ reader, inquiries, fromMs, prepare, ...(onWait && { onWait }) }, pending);
    await this.#ask([...this.#proven, ...writes]);
    return hasSettled();
  }
}

/** The paths at which these replies have values that the yardstick's references do not. */
function pathsUnlike(yardstick: Yardstick, answers: readonly ReadAnswer[]): Set<string> {
  return new Set(answers.flatMap((it) => yardstick.unusualIn(it)).map(({ path }) => path));
}
