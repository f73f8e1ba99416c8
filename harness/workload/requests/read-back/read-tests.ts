/** Finds out at the end of a read-back whether the reads of a `.http` request file still work. */
import { isFailure } from "../../../check/requests/answers.ts";
import type { ReadAnswer, ReadControls, ReadNotes } from "../../../record/request-details.ts";
import { isTracing, statesInvariant } from "../proof/proof.ts";
import { askAll, awaitShown, type Pending } from "../sending/drain.ts";
import { entriesIn, Inquiry, NO_WRITE } from "../sending/inquiry.ts";
import { quote } from "../sending/quotes.ts";
import { type Reader, writeSome } from "../sending/reader.ts";
import type { Write } from "../sending/write.ts";
import type { Read } from "../syntax/request.ts";
import { type Trial, tryOnCopy } from "./capacity.ts";
import type { ListingWatch } from "./listing-watch.ts";
import type { OwnWrites } from "./own-writes.ts";

export interface TestSetting extends Trial {
  readonly reader: Reader;
  /** The application's count of new logins before the first of the writes. */
  readonly renewalsBefore: number;
  /** Empty if the system can be copied. */
  readonly watches: ReadonlyMap<Read, ListingWatch>;
}

const NO_REPLY: ReadAnswer = { status: null, holds: [], values: [] };

export class ReadTests {
  readonly newWrites: Write[] = [];
  readonly #inquiries: readonly Inquiry[];
  readonly #own: OwnWrites;
  readonly #setting: TestSetting;
  readonly #notes = new Map<Inquiry, ReadNotes>();
  readonly #afterLogin = new Map<Inquiry, ReadAnswer>();
  #newWrite: Write | undefined;

  constructor(inquiries: readonly Inquiry[], own: OwnWrites, setting: TestSetting) {
    this.#inquiries = inquiries;
    this.#own = own;
    this.#setting = setting;
  }

  resultsOf(inquiry: Inquiry): {
    readonly controls: Partial<ReadControls>;
    readonly notes: ReadNotes;
  } {
    const { listing, hasDisplaced, description, last } = inquiry;
    const atRest = statesInvariant(inquiry) ? inquiry.answersFor([NO_WRITE]) : [];
    const newest =
      description.by === "rows" && this.#newWrite ? this.#own.fresh[0] : this.#newWrite;
    const written = newest === undefined ? [] : [newest];
    const asksForNew = isTracing(inquiry) || description.by === "latest";
    // Any other read only records that there was a new write.
    const newWrite = asksForNew
      ? inquiry.answersFor(written)
      : [atRest[0] ?? NO_REPLY].slice(0, written.length);
    const afterLogin = [this.#afterLogin.get(inquiry) ?? []].flat();
    const size = { rows: listing.rows, entries: entriesIn(listing) };
    const notes = {
      ...this.#notes.get(inquiry),
      ...(atRest[0]?.holds.includes(false) &&
        last?.failure && { exchange: quote(last, this.#setting.reader) }),
      ...(description.by === "listing" && { size, ...(hasDisplaced && { hasDisplaced }) }),
    };
    return { controls: { atRest, newWrite, afterLogin }, notes };
  }

  /**
   * @param isNeeded sends one more write. Otherwise the first new write stands for it
   * @param pending the writes that are not settled
   */
  async run(isNeeded: boolean, pending: Pending): Promise<void> {
    // The rows of a `COUNT` must stay those of the last reading of the totals.
    const asked = this.#inquiries.filter(({ read }) => read.by !== "rows");
    const tracing = asked.filter(isTracing);
    const latest = this.#inquiries.filter(({ description }) => description.by === "latest");
    this.#newWrite = this.#own.fresh[0];
    if (!isNeeded && latest.length === 0) return;
    const first = await this.#writeNew([...tracing, ...latest]);
    // An application that drops a few writes has not stalled.
    const isDropped = (inquiry: Inquiry): boolean =>
      first !== undefined && !inquiry.shows(first) && this.#own.isShownBy(inquiry);
    const newWrite = tracing.some(isDropped)
      ? await this.#writeNew([...tracing, ...latest])
      : first;
    this.#newWrite = newWrite;
    if (newWrite === undefined) return;
    const failed: Pending = (inquiry) =>
      pending(inquiry).filter(({ id }) => inquiry.answers.get(id)?.holds[0] !== true);
    await askAll(asked, failed);
    // A limit on the rate of reads would now refuse this one too.
    await askAll(tracing, (inquiry) => (failed(inquiry).length > 0 ? [newWrite] : []));
    const missing = tracing.filter((inquiry) => pending(inquiry).length > 0);
    for (const inquiry of missing.filter(({ read }) => read.by === "listing"))
      await this.#testListing(
        inquiry,
        newWrite,
        inquiry.answersFor(pending(inquiry)).some(isFailure),
      );
    await this.#testLogin(
      missing.filter((inquiry) => inquiry.shows(newWrite)),
      newWrite,
    );
  }

  async #writeNew(inquiries: readonly Inquiry[]): Promise<Write | undefined> {
    const { reader } = this.#setting;
    const writes = await writeSome(reader, 1, reader.now() + reader.lagMs);
    this.newWrites.push(...writes);
    await awaitShown({ reader, inquiries }, writes);
    return writes[0];
  }

  async #testListing(inquiry: Inquiry, newWrite: Write, isFailing: boolean): Promise<void> {
    const { reader, watches } = this.#setting;
    const failedBetween = watches.get(inquiry.read)?.failedBetween;
    const hasStopped = !inquiry.shows(newWrite) && inquiry.last?.failure === null;
    const mayBeFull = hasStopped && !inquiry.hasDisplaced && inquiry.listing.counts.size > 0;
    if (isFailing && failedBetween !== undefined) this.#notes.set(inquiry, { failedBetween });
    else if (isFailing || mayBeFull) {
      const writes = isFailing ? reader.application.writesSent : undefined;
      this.#notes.set(inquiry, { onCopy: await tryOnCopy(inquiry, writes, this.#setting) });
    }
  }

  /** Each login may see only its own writes. */
  async #testLogin(seeing: readonly Inquiry[], newWrite: Write): Promise<void> {
    const { reader, renewalsBefore } = this.#setting;
    const { application, via } = reader;
    if (application.renewals === renewalsBefore || seeing.length === 0) return;
    await application.renewLogin(via);
    for (const inquiry of seeing) {
      const again = new Inquiry(reader, inquiry.read);
      await awaitShown({ reader, inquiries: [again] }, [newWrite]);
      this.#afterLogin.set(inquiry, again.answers.get(newWrite.id) ?? NO_REPLY);
    }
  }
}
