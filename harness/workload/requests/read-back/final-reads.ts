/**
 * Asks every read of a `.http` request file for the writes, after the faults, and waits while the
 * checker's rule does not hold. An open write is one that got no acknowledgement. The reads run side
 * by side, so they share the wait for queues.
 */
import { impartialOf } from "../../../check/requests/allowances.ts";
import { meets } from "../../../check/requests/answers.ts";
import { fateOf, isDoubled, isUnanswered, type Reading } from "../../../check/requests/readings.ts";
import { counted } from "../../../check/shared/wording.ts";
import type { Evidence } from "../../../check/totals/findings.ts";
import { evidenceOf } from "../../../check/writes/evidence.ts";
import type {
  ReadAnswer,
  ReadDescription,
  WriteProgress,
} from "../../../record/request-details.ts";
import { PROGRESS_EVERY_MS, readProgress } from "../../read-back/read-progress.ts";
import { isTracing, statesInvariant } from "../proof/proof.ts";
import { askAll, DRAINS_MAX, repeatUntilNone } from "../sending/drain.ts";
import { Inquiry, NO_WRITE } from "../sending/inquiry.ts";
import { LAG_MS, type Reader } from "../sending/reader.ts";
import { Readings } from "../sending/readings.ts";
import type { Write } from "../sending/write.ts";
import type { Writer } from "../sending/writer.ts";
import type { LoadTotals } from "./load-totals.ts";
import type { OwnWrites } from "./own-writes.ts";
import { ReadTests, type TestSetting } from "./read-tests.ts";

export interface ReadBackSetting extends TestSetting {
  readonly writer: Writer;
  readonly own: OwnWrites;
  readonly totals: LoadTotals | undefined;
  /** How long to wait for a write that is not whole, after the last one has settled. */
  readonly drainMs: number;
  /** The user has set `drainMs`. */
  readonly isDrainGiven: boolean;
  readonly lastFaultMs: number;
}

/** All writes are read again after each wait, but at most this often. */
const PASSES_MAX = 4;

export class ReadBack {
  readonly inquiries: readonly Inquiry[];
  readonly tests: ReadTests;
  /** Those that the history does not have. */
  ownWrites: readonly Write[] = [];
  /** When the last reading of all writes began. */
  readAtMs = 0;
  readonly #setting: ReadBackSetting;
  readonly #reader: Reader;
  /** Those that follow single writes by a reply. The `COUNT`s are read with the totals. */
  readonly #replies: readonly Inquiry[];
  #readings: Readings | undefined;
  /** What did not settle in its wait: the ids of writes, and the names of reads and tables. */
  readonly #givenUp = new Set<number | string>();
  #hasRunOut = false;
  #reportedAt = Number.NEGATIVE_INFINITY;

  constructor(setting: ReadBackSetting) {
    const { reader, own } = setting;
    this.#setting = setting;
    this.#reader = reader;
    this.inquiries = reader.application.file.reads.map((read) => new Inquiry(reader, read));
    this.#replies = this.inquiries.filter((it) => isTracing(it) && it.read.by !== "rows");
    this.tests = new ReadTests(this.inquiries, own, setting);
  }

  get writes(): readonly Write[] {
    return [...this.#setting.writer.sent, ...this.ownWrites];
  }

  get readings(): Readings {
    const { own } = this.#setting;
    this.#readings ??= new Readings(this.inquiries.filter(isTracing), (it) => own.describe(it));
    return this.#readings;
  }

  /** Without the answers for the writes of the load. */
  describe(inquiry: Inquiry): ReadDescription {
    const { controls, notes, ...read } = this.#setting.own.describe(inquiry);
    const tested = this.tests.resultsOf(inquiry);
    const gaveUp = this.#hasRunOut && { gaveUpMs: DRAINS_MAX * this.#setting.drainMs };
    return {
      ...read,
      controls: { ...controls, ...tested.controls },
      notes: { ...notes, ...tested.notes, ...gaveUp },
    };
  }

  /** The writes that this read is asked for. One that is not whole may lack a reply that it needs. */
  askedOf(inquiry: Inquiry, writes = this.writes): readonly Write[] {
    return isTracing(inquiry) ? writes.filter((it) => !it.progress || inquiry.canAsk(it)) : [];
  }

  progressOf({ progress }: Write): WriteProgress {
    const { length } = this.#reader.application.file.writes;
    return progress ?? { acknowledged: length, sent: length };
  }

  /** The writes that break the rule, and those whose retries go on and which are not whole. */
  unsettled(): readonly Write[] {
    const { length } = this.#reader.application.file.writes;
    return this.writes.filter((write) => {
      const all = this.readings
        .of(write)
        .filter((it) => it.read.allows?.lossMs !== Number.POSITIVE_INFINITY);
      if (!write.isOpen) return !all.every(isAccepted);
      const readings = impartialOf(all).map((it) =>
        isAccepted(it) ? { ...it, fate: "whole" as const } : it,
      );
      const fate = fateOf(readings, this.progressOf(write), length);
      if (write.isRetried) return fate !== "whole";
      return ["lost", "half-done", "doubled"].includes(fate) || readings.some(isUnanswered);
    });
  }

  async run(): Promise<void> {
    const reader = this.#reader;
    const { writer, totals, drainMs, onProgress } = this.#setting;
    await totals?.endLoad();
    await this.#sendOwn();
    // One reading is enough if it comes after the watch.
    if (this.#watchUntilMs() - reader.now() <= LAG_MS) await this.#watch();
    await this.#readAll();
    for (let pass = 1; !reader.isClosed(); pass += 1) {
      const hasWaited = await this.#awaitSettled();
      const isWatched = this.readAtMs >= this.#watchUntilMs();
      if (pass >= PASSES_MAX || this.#hasRunOut || (isWatched && !hasWaited)) break;
      await this.#watch();
      // A queue that has delivered one write may also have doubled another, or begun an open one.
      await this.#readAll();
    }
    const hasRetries = writer.sent.some(({ isRetried }) => isRetried);
    await this.#ask(await writer.retryAll(), hasRetries);
    if (hasRetries) await this.#awaitSettled();
    if (await totals?.learnSlowWork(this.#evidence, drainMs, onProgress)) await this.#ask([]);
    const unsettled = this.unsettled();
    const needsTest = unsettled.length > 0 || hasRetries || this.inquiries.some(isBroken);
    await this.tests.run(needsTest && !reader.isClosed(), (inquiry) =>
      this.#pendingOf(inquiry, unsettled),
    );
  }

  /** A write that tests a login is checked as if it had got no reply, since its time is not known. */
  async #sendOwn(): Promise<void> {
    const { own, totals, writer } = this.#setting;
    await own.sendFresh(this.#replies);
    const known = new Set(own.fresh.map(({ id }) => id));
    const others = [...this.#reader.application.ledger.writes.values()]
      .filter(({ id }) => !writer.has(id) && !known.has(id) && !totals?.start.writes.has(id))
      .map((write) => ({
        ...write,
        isOpen: true,
        progress: { ...write.progress, acknowledged: write.progress.sent - 1 },
      }));
    this.ownWrites = [...own.held, ...others, ...own.fresh];
    this.#readings = undefined;
  }

  get #evidence(): Evidence {
    const { readings } = this;
    const all = this.writes.map((it) => ({
      id: it.id,
      progress: this.progressOf(it),
      readings: readings.of(it),
    }));
    return evidenceOf(all, readings.comparisons);
  }

  /**
   * A job that a fault has interrupted may run again much later, and leave a copy. There is no such
   * job if the write's work is done when it is acknowledged.
   */
  #watchUntilMs(): number {
    const { drainMs, isDrainGiven, lastFaultMs } = this.#setting;
    const { comparisons } = this.readings;
    const isWatched =
      comparisons.some((it) => it.showsCopies && !it.read.allows?.duplicates) ||
      this.inquiries.some(({ read }) => read.totals !== undefined && !read.allows?.duplicates) ||
      this.inquiries.some(({ read }) => read.expectation.conditions.some((it) => it.isOfNumber));
    const { isDeferred, totals } = this.#reader.application.lessons;
    const hasLaterWork =
      isDeferred || Boolean(totals?.lagMs) || comparisons.some((it) => it.isLate);
    return isWatched && (isDrainGiven || hasLaterWork) ? lastFaultMs + drainMs : 0;
  }

  async #watch(): Promise<void> {
    const reader = this.#reader;
    const untilMs = this.#watchUntilMs();
    while (reader.now() < untilMs && !reader.isClosed()) {
      const leftMs = untilMs - reader.now();
      if (leftMs > 1_000)
        this.#report(`watching for late copies for ${Math.ceil(leftMs / 1_000)} s`);
      await reader.pause(Math.ceil(Math.min(leftMs, PROGRESS_EVERY_MS)));
    }
  }

  async #readAll(): Promise<void> {
    const reader = this.#reader;
    const { writes } = this;
    const byId = this.#replies.filter(({ read }) => read.by !== "listing");
    const total = byId.reduce((sum, inquiry) => sum + this.askedOf(inquiry, writes).length, 0);
    const onRead = readProgress(total, () => reader.now(), this.#setting.onProgress);
    this.readAtMs = reader.now();
    for (const inquiry of byId) inquiry.onRead = onRead;
    await askAll(this.inquiries.filter(statesInvariant), () => [NO_WRITE]);
    await this.#ask(writes);
    for (const inquiry of byId) inquiry.onRead = undefined;
  }

  /**
   * The totals come last, and with them the rows of all writes.
   * @returns whether any answer or total has changed
   */
  async #ask(writes: readonly Write[], readsTotals = true): Promise<boolean> {
    const answersFor = (some: readonly Write[]): readonly ReadAnswer[] =>
      this.inquiries.flatMap((it) => it.answersFor(some));
    const before = new Set([...answersFor(writes), ...answersFor(this.ownWrites)]);
    const hasChanged = (some: readonly Write[]): boolean =>
      answersFor(some).some((it) => !before.has(it));
    await Promise.all(this.#replies.map((it) => this.#askAgain(it, this.askedOf(it, writes))));
    const snapshot = readsTotals ? await this.#setting.totals?.read() : undefined;
    for (const { read, exchange } of snapshot?.counts ?? [])
      if (read.by === "rows")
        this.inquiries.find((it) => it.read === read)?.take(exchange, this.writes);
    if (hasChanged(this.ownWrites)) this.#readings = undefined;
    return snapshot !== undefined || hasChanged(writes);
  }

  /** A read that fails now takes back no answer, and no wait brings back a row that was displaced. */
  async #askAgain(inquiry: Inquiry, writes: readonly Write[]): Promise<void> {
    const answered = (write: Write): boolean =>
      this.readings.of(write).some((it) => it.read.name === inquiry.read.name && !isUnanswered(it));
    const before = new Map(inquiry.answers);
    const known = writes.filter(answered);
    if (!inquiry.hasDisplaced || writes.some(({ id }) => !before.has(id)))
      await inquiry.ask(writes);
    for (const write of known) {
      const earlier = before.get(write.id);
      if (earlier !== undefined && !answered(write)) inquiry.answers.set(write.id, earlier);
    }
  }

  /** An open write may also be rolled back, so each of its reads is asked again. */
  #pendingOf(inquiry: Inquiry, unsettled: readonly Write[]): readonly Write[] {
    const isDue = (write: Write): boolean =>
      write.isOpen === true ||
      this.readings
        .of(write)
        .some((it) => (it.read.source ?? it.read).name === inquiry.read.name && !isAccepted(it));
    const writes = this.askedOf(inquiry, unsettled).filter(isDue);
    return isBroken(inquiry) ? [NO_WRITE, ...writes] : writes;
  }

  /** What breaks the rule now, and has not had its wait. */
  #awaited(): {
    writes: readonly Write[];
    reads: readonly Inquiry[];
    totals: ReadonlyMap<string, number>;
  } {
    const isNew = (key: number | string): boolean => !this.#givenUp.has(key);
    const found = this.#setting.totals?.findingsBy(this.#evidence);
    const totals = [
      ...(found?.findings ?? []).map(
        ({ total, writes }) =>
          [`${total.read} ${total.name}`, Math.max(1, Math.abs(writes))] as const,
      ),
      ...(found?.recorded.errors ?? []).map(({ read }) => [`${read} error`, 1] as const),
    ];
    // No wait brings back a row that a listing has displaced, or gives a write the reply that it lacks.
    const canImprove = (write: Write): boolean =>
      write.isRetried === true ||
      this.inquiries.some(
        (it) =>
          !it.hasDisplaced && it.canAsk(write) && this.#pendingOf(it, [write]).includes(write),
      );
    return {
      writes: this.unsettled().filter((write) => isNew(write.id) && canImprove(write)),
      reads: this.inquiries.filter((it) => isBroken(it) && isNew(it.read.name)),
      totals: new Map(totals.filter(([key]) => isNew(key))),
    };
  }

  /** @returns whether it had to wait for a write */
  async #awaitSettled(): Promise<boolean> {
    const { writer, drainMs, own } = this.#setting;
    let awaited = this.#awaited();
    const sizeOf = (): number =>
      [...awaited.totals.values()].reduce(
        (sum, it) => sum + it,
        awaited.writes.length + awaited.reads.length,
      );
    if (sizeOf() === 0) return false;
    let hasWaited = false;
    const round = async (): Promise<number> => {
      const retried = await writer.retryDue(awaited.writes);
      const writes = awaited.writes.map((it) => (writer.has(it.id) ? writer.writeOf(it.id) : it));
      // If the proof's writes have changed, new ones may be on their way to the same state.
      const isMoving =
        writes.some(
          (it) =>
            own.held.includes(it) && this.readings.of(it).some(({ damage }) => damage.length > 0),
        ) || this.readings.comparisons.some((it) => it.isLate);
      await askAll(awaited.reads, () => [NO_WRITE]);
      const hasChanged = await this.#ask([
        ...new Set([...writes, ...(isMoving ? this.ownWrites : [])]),
      ]);
      if (hasChanged || retried.length + awaited.reads.length > 0) awaited = this.#awaited();
      return sizeOf();
    };
    const onWait = (leftMs: number): void => {
      const what = [
        awaited.writes.length > 0 && counted(awaited.writes.length, "write"),
        awaited.reads.length > 0 && "an invariant",
        awaited.totals.size > 0 && "the totals",
      ];
      hasWaited ||= awaited.writes.length > 0 && this.#replies.length > 0;
      this.#report(
        `waiting up to ${Math.ceil(leftMs / 1_000)} s for ${what.filter(Boolean).join(" and ")} to settle`,
      );
    };
    this.#hasRunOut = !(await repeatUntilNone(
      { reader: this.#reader, patienceMs: drainMs, onWait },
      round,
    ));
    const keys = [
      ...awaited.writes.map(({ id }) => id),
      ...awaited.reads.map(({ read }) => read.name),
      ...awaited.totals.keys(),
    ];
    for (const key of keys) this.#givenUp.add(key);
    // Each round has read all rows and totals.
    if (this.#replies.length === 0 && !this.inquiries.some(statesInvariant))
      this.readAtMs = this.#reader.now();
    return hasWaited;
  }

  #report(line: string): void {
    const now = this.#reader.now();
    if (now < this.#reportedAt + PROGRESS_EVERY_MS) return;
    this.#reportedAt = now;
    this.#setting.onProgress(`${line} (--workload-option drainMs)`);
  }
}

/** No wait would improve it. */
export function isAccepted(reading: Reading): boolean {
  return (
    reading.fate === "whole" || (isDoubled(reading) && reading.read.allows?.duplicates === true)
  );
}

function isBroken(inquiry: Inquiry): boolean {
  return statesInvariant(inquiry) && !inquiry.answersFor([NO_WRITE]).some(meets);
}
