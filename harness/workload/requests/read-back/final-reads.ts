/**
 * Asks every read of a `.http` request file for the writes, after the faults, and waits while a
 * write is not settled. An open write is one that got no acknowledgement. The reads run side by
 * side, so they share the wait for queues. The result is what they returned, without a judgment.
 */
import { meets } from "../../../check/requests/answers.ts";
import { fateOf, isDoubled, patternOf, type Reading } from "../../../check/requests/readings.ts";
import { counted } from "../../../check/shared/wording.ts";
import type { ReadDescription } from "../../../record/request-details.ts";
import { PROGRESS_EVERY_MS, readProgress } from "../../read-back/read-progress.ts";
import { isTracing, statesInvariant } from "../proof/proof.ts";
import { askAll, DRAINS_MAX, drain, type Pending } from "../sending/drain.ts";
import { Inquiry, NO_WRITE } from "../sending/inquiry.ts";
import { IN_FLIGHT, LAG_MS, type Reader } from "../sending/reader.ts";
import type { Write } from "../sending/write.ts";
import type { Writer } from "../sending/writer.ts";
import { ReadTests, type TestSetting } from "./read-tests.ts";
import { References } from "./references.ts";
import { referencesNeeded } from "./variants.ts";

export interface ReadBackSetting extends TestSetting {
  readonly writer: Writer;
  /** How long to wait for a write that is not whole, after the last one has settled. */
  readonly drainMs: number;
  /** The user has set `drainMs`. */
  readonly isDrainGiven: boolean;
  /** When the last fault came, and for how long the load has run. */
  readonly lastFaultMs: number;
  readonly loadMs: number;
}

/** All writes are read again after each wait, but at most this often. */
const PASSES_MAX = 4;
/** Each batch of new writes is this many times as large as all before it. */
const BATCH_GROWTH = 4;

export class ReadBack {
  readonly inquiries: readonly Inquiry[];
  readonly references: References;
  /** When the last reading of all writes began. */
  readAtMs = 0;
  readonly #setting: ReadBackSetting;
  readonly #reader: Reader;
  readonly #tracing: readonly Inquiry[];
  readonly #tests: ReadTests;
  /** The ids of the writes that did not settle in their wait. */
  readonly #givenUp = new Set<number>();
  #hasRunOut = false;
  #variantsUntilMs: number | undefined;
  #reportedAt = Number.NEGATIVE_INFINITY;

  constructor(setting: ReadBackSetting) {
    const { reader } = setting;
    this.#setting = setting;
    this.#reader = reader;
    this.inquiries = reader.application.file.reads.map((read) => new Inquiry(reader, read));
    this.#tracing = this.inquiries.filter(isTracing);
    this.references = new References(reader, this.#tracing);
    this.#tests = new ReadTests(this.inquiries, this.references, setting);
  }

  /** Those of the load that may be stored in full. */
  get writes(): readonly Write[] {
    return this.#setting.writer.sent.filter(({ isCut }) => !isCut);
  }

  /** The writes that the application has refused without a fault. */
  get refusals(): readonly Write[] {
    return [...this.#setting.writer.refusedBeforeFaults, ...this.references.refused];
  }

  /** The retried writes that still fail, unless such a refusal also comes without a fault. */
  get retriedToEnd(): readonly Write[] {
    const usual = new Set(this.refusals.map(lastRefusalOf));
    const isUsual = (write: Write): boolean =>
      Boolean(write.log?.at(-1)?.reply) && usual.has(lastRefusalOf(write));
    return this.#setting.writer.open.filter((write) => write.isRetried && !isUsual(write));
  }

  /** Without the answers for the writes of the load. */
  describe(inquiry: Inquiry): ReadDescription {
    const { controls, notes, ...read } = this.references.describe(inquiry);
    const tested = this.#tests.resultsOf(inquiry);
    const gaveUp = this.#hasRunOut && { gaveUpMs: DRAINS_MAX * this.#setting.drainMs };
    return {
      ...read,
      controls: { ...controls, ...tested.controls },
      notes: { ...notes, ...tested.notes, ...gaveUp },
    };
  }

  /** The writes that this read is asked for. An open write may lack a reply that it needs. */
  askedOf(inquiry: Inquiry, writes = this.writes): readonly Write[] {
    if (!isTracing(inquiry)) return [];
    return writes.filter((write) => !write.isCut && (!write.isOpen || inquiry.canAsk(write)));
  }

  readingsOf(write: Write): readonly Reading[] {
    return this.references.readingsOf(write);
  }

  /** The writes that are neither whole nor, if they are open and not retried, absent. */
  unsettled(among = this.#setting.writer.sent): readonly Write[] {
    const ofRefusals = new Set(this.refusals.map((write) => patternOf(this.readingsOf(write))));
    return among.filter((write) => {
      const readings = this.readingsOf(write);
      if (!write.isOpen) return !readings.every(isAccepted);
      const fate = write.isCut ? "cut" : fateOf(readings, false);
      const isWhole = readings.length > 0 && fate !== "cut" && readings.every(isAccepted);
      if (write.isRetried) return !isWhole;
      const isAtRest = readings.length === 0 || isWhole || fate === "absent" || fate === "cut";
      return !isAtRest && !(fate === "half-done" && ofRefusals.has(patternOf(readings)));
    });
  }

  async run(): Promise<void> {
    const reader = this.#reader;
    const { writer } = this.#setting;
    await this.references.begin();
    // One reading is enough if it comes after the watch.
    if (this.#watchUntilMs() - reader.now() <= LAG_MS) await this.#watch();
    await this.#readAll(true);
    for (let pass = 1; !reader.isClosed(); pass += 1) {
      const hasWaited = await this.#awaitSettled();
      const isWatched = this.readAtMs >= this.#watchUntilMs();
      if (pass >= PASSES_MAX || this.#hasRunOut || (isWatched && !hasWaited)) break;
      await this.#watch();
      // A queue that has delivered one write may also have doubled another, or begun an open one.
      await this.references.refresh(true);
      await this.#readAll(false);
    }
    const acknowledged = await writer.retryAll();
    await askAll(this.#tracing, () => acknowledged);
    if (acknowledged.length > 0) await this.#awaitSettled();
    const unsettled = this.unsettled();
    const hasOpenRetries = writer.sent.some(({ isRetried }) => isRetried);
    const needsTest = unsettled.length > 0 || hasOpenRetries || this.inquiries.some(isBroken);
    await this.#tests.run(needsTest && !reader.isClosed(), this.#pendingAmong(unsettled));
  }

  /**
   * A job that a fault has interrupted may run again much later, and leave a copy. There is no such
   * job if the write's work is done when it is acknowledged.
   */
  #watchUntilMs(): number {
    const { drainMs, isDrainGiven, lastFaultMs } = this.#setting;
    const comparisons = this.#tracing.map((inquiry) => this.references.comparisonOf(inquiry));
    const isWatched =
      comparisons.some((it) => it.showsCopies && !it.read.allows?.duplicates) ||
      this.inquiries.some(({ read }) => read.totals !== undefined && !read.allows?.duplicates) ||
      this.inquiries.some(({ read }) => read.expectation.conditions.some((it) => it.isOfNumber));
    const { isDeferred, totals } = this.#reader.application.lessons;
    const hasLaterWork =
      isDeferred || Boolean(totals?.lagMs) || comparisons.some((it) => it.hasStages);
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

  async #readAll(isFirst: boolean): Promise<void> {
    const reader = this.#reader;
    const { writes } = this;
    const byId = this.#tracing.filter(({ read }) => read.by !== "listing");
    const total = byId.reduce((sum, inquiry) => sum + this.askedOf(inquiry, writes).length, 0);
    const onRead = readProgress(total, () => reader.now(), this.#setting.onProgress);
    this.readAtMs = reader.now();
    for (const inquiry of byId) inquiry.onRead = onRead;
    await Promise.all(this.#tracing.map((inquiry) => this.#askAgain(inquiry, writes)));
    for (const inquiry of byId) inquiry.onRead = undefined;
    await askAll(this.inquiries.filter(statesInvariant), () => [NO_WRITE]);
    if (!isFirst && this.unsettled().every(({ id }) => this.#givenUp.has(id))) return;
    await this.references.age(writes, (leftMs) => this.reportWait(leftMs, "new writes"));
    // The last writes were young, and a page may show a random entry.
    await askAll(this.inquiries, this.#pendingAmong(this.unsettled()));
  }

  /** A read that fails now takes back no answer, and no wait brings back a row that was displaced. */
  async #askAgain(inquiry: Inquiry, writes: readonly Write[]): Promise<void> {
    const before = new Map(inquiry.answers);
    const isKnown = writes.every(({ id }) => before.has(id));
    if (!inquiry.hasDisplaced || !isKnown) await inquiry.ask(this.askedOf(inquiry, writes));
    const comparison = this.references.comparisonOf(inquiry);
    for (const [id, answer] of before) {
      const now = inquiry.answers.get(id) ?? answer;
      if (comparison.findingOf(now).fate === "unread") inquiry.answers.set(id, answer);
    }
  }

  /** An open write may also be rolled back, so each of its reads is asked again. */
  #pendingAmong(unsettled: readonly Write[]): Pending {
    return (inquiry) => {
      const isDue = (write: Write): boolean =>
        write.isOpen === true ||
        !this.readingsOf(write).some((it) => it.read.name === inquiry.read.name && isAccepted(it));
      const writes = this.askedOf(inquiry, unsettled).filter(isDue);
      return isBroken(inquiry) ? [NO_WRITE, ...writes] : writes;
    };
  }

  /** @returns whether it had to wait for a write */
  async #awaitSettled(): Promise<boolean> {
    const { writer, drainMs } = this.#setting;
    const reader = this.#reader;
    const isNew = ({ id }: Write): boolean => !this.#givenUp.has(id);
    let hasWaited = await this.#sampleVariants(this.unsettled().filter(isNew));
    let awaited: readonly Write[] = this.unsettled().filter(isNew);
    const awaitsInvariant = !this.#givenUp.has(NO_WRITE.id);
    const pending: Pending = (inquiry) => {
      awaited = this.unsettled(awaited.map(({ id }) => writer.writeOf(id)));
      const isCounter = inquiry === this.inquiries[0];
      // No read is asked for a retried write that is cut, or has no address yet.
      const unread = isCounter ? awaited.filter((it) => this.readingsOf(it).length === 0) : [];
      const own = this.#pendingAmong(awaited)(inquiry).filter((write) =>
        write === NO_WRITE ? awaitsInvariant : !inquiry.hasDisplaced && inquiry.canAsk(write),
      );
      return own.length === 0 && unread.some(({ isOpen }) => isOpen) ? [NO_WRITE] : own;
    };
    const prepare = async (): Promise<void> => {
      if (awaited.length === 0) return;
      const acknowledged = await writer.retryDue(awaited);
      await askAll(this.#tracing, () => acknowledged);
      await this.references.refresh();
    };
    const onWait = (leftMs: number): void => {
      const hasInvariant = awaitsInvariant && this.inquiries.some(isBroken);
      const what = [
        awaited.length > 0 && counted(awaited.length, "write"),
        hasInvariant && "an invariant",
      ];
      hasWaited ||= awaited.length > 0;
      this.reportWait(leftMs, what.filter(Boolean).join(" and "));
    };
    const wait = { reader, inquiries: this.inquiries, patienceMs: drainMs, prepare, onWait };
    this.#hasRunOut = !(await drain(wait, pending));
    for (const { id } of awaited) this.#givenUp.add(id);
    // The references may have moved on meanwhile.
    const hasNew = this.unsettled().some(isNew);
    if (!hasWaited && !hasNew && this.inquiries.some(isBroken)) this.#givenUp.add(NO_WRITE.id);
    return hasWaited || hasNew;
  }

  /**
   * Sends new writes until they show the same differences, or are enough to have shown them. That
   * may take as long as the load did.
   * @returns whether it has sent any
   */
  async #sampleVariants(suspects: readonly Write[]): Promise<boolean> {
    const { references } = this;
    const { drainMs, loadMs, onProgress } = this.#setting;
    const reader = this.#reader;
    const least = reader.application.provenWrites.length + IN_FLIGHT;
    const { count: before } = references;
    for (let sent = before; references.works && !reader.isClosed(); ) {
      const needed = referencesNeeded(this.unsettled(suspects), this.writes, (it) =>
        this.readingsOf(it),
      );
      const missing = needed === 0 ? 0 : Math.max(needed, least) - sent;
      if (missing <= 0) break;
      this.#variantsUntilMs ??= reader.now() + Math.max(drainMs, loadMs, LAG_MS);
      if (reader.now() >= this.#variantsUntilMs) break;
      if (sent === before) onProgress("sending new writes, to see what varies without a fault");
      const count = Math.min(missing, Math.max(least, BATCH_GROWTH * sent));
      await references.add(count, this.#variantsUntilMs);
      sent += count;
      await askAll(this.#tracing, this.#pendingAmong(this.unsettled(suspects)));
    }
    return references.count > before;
  }

  reportWait(leftMs: number, what: string): void {
    this.#report(`waiting up to ${Math.ceil(leftMs / 1_000)} s for ${what} to settle`);
  }

  #report(line: string): void {
    const now = this.#reader.now();
    if (now < this.#reportedAt + PROGRESS_EVERY_MS) return;
    this.#reportedAt = now;
    this.#setting.onProgress(`${line} (--workload-option drainMs)`);
  }
}

/** No wait would improve it. */
function isAccepted(reading: Reading): boolean {
  return (
    reading.fate === "whole" || (isDoubled(reading) && reading.read.allows?.duplicates === true)
  );
}

/** Without its numbers, such as the id and a time. */
function lastRefusalOf({ log }: Write): string {
  const reply = log?.at(-1)?.reply;
  return `${reply?.status} ${reply?.body.replace(/[\da-f-]{8,}|\d+/gi, "0")}`;
}

function isBroken(inquiry: Inquiry): boolean {
  return statesInvariant(inquiry) && !inquiry.answersFor([NO_WRITE]).some(meets);
}
