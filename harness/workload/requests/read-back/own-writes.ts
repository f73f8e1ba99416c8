/**
 * The writes that Faultline sends besides the load: those of the proof, and new ones after the faults.
 * They are checked like the others, and show what slow work makes of a write.
 */
import { NO_CONTROLS } from "../../../record/packed-reads.ts";
import type { ReadAnswer, ReadDescription } from "../../../record/request-details.ts";
import { isTracing } from "../proof/proof.ts";
import { askAll, awaitShown, drain } from "../sending/drain.ts";
import { Inquiry } from "../sending/inquiry.ts";
import { IN_FLIGHT, type Reader, writeSome, writeTogether } from "../sending/reader.ts";
import { Readings } from "../sending/readings.ts";
import { stageOf, type Write } from "../sending/write.ts";

/** The pause after a reading beside the load is this multiple of its duration. */
const PAUSE_FACTOR = 3;

export class OwnWrites {
  /** The earlier writes that were whole when the run began. */
  held: readonly Write[] = [];
  fresh: readonly Write[] = [];
  readonly #reader: Reader;
  /** The reads in which each write has a floor of its own. */
  #uneven: readonly Inquiry[] = [];
  /** How many acknowledged writes of the load those have been asked for. */
  #floored = 0;
  #isReading = false;
  #haveFaultsBegun = false;
  readonly #controls = new Map<Inquiry, Pick<ReadDescription["controls"], "young" | "unwritten">>();

  constructor(reader: Reader) {
    this.#reader = reader;
  }

  /**
   * Reads the earlier writes before the load. An earlier run may have damaged some.
   * @param latest it may still be on its way
   */
  async hold(latest: readonly Write[]): Promise<void> {
    const reader = this.#reader;
    const { file, provenWrites } = reader.application;
    const inquiries = file.reads.map((read) => new Inquiry(reader, read)).filter(isTracing);
    for (const inquiry of inquiries) inquiry.learn({ before: {} });
    const readings = new Readings(inquiries);
    const isWhole = (write: Write): boolean =>
      readings.of(write).every(({ fate }) => fate === "whole");
    const all = [
      ...new Map([...provenWrites, ...latest].map((write) => [write.id, write])).values(),
    ];
    await askAll(inquiries, (inquiry) => inquiry.askable(all));
    await drain({ reader, inquiries }, (it) =>
      latest.filter((write) => it.canAsk(write) && !isWhole(write)),
    );
    const atMs = reader.now();
    this.held = all.filter(isWhole).map((write) => ({ ...write, atMs }));
    this.#uneven = inquiries.filter((it) =>
      new Readings([it]).comparisons.some(({ needsFloors }) => needsFloors),
    );
    this.#keepFloors(this.held);
  }

  /** Call it after each acknowledged write of the load. Before the faults, it reads those too. */
  async readFloors(acknowledged: readonly Write[]): Promise<void> {
    const reader = this.#reader;
    if (this.#isReading || this.#uneven.length === 0 || reader.isEmulated === true) return;
    this.#isReading = true;
    while (this.#floored < acknowledged.length && !this.#haveFaultsBegun && !reader.isClosed()) {
      const writes = acknowledged.slice(this.#floored);
      const beganAtMs = reader.now();
      this.#floored = acknowledged.length;
      await askAll(this.#uneven, (inquiry) => inquiry.askable(writes));
      this.#keepEarlyFloors(writes);
      await reader.pause(PAUSE_FACTOR * (reader.now() - beganAtMs));
    }
    this.#isReading = false;
  }

  beginFaults(): void {
    this.#haveFaultsBegun = true;
  }

  #keepEarlyFloors(writes: readonly Write[]): void {
    if (!this.#haveFaultsBegun) this.#keepFloors(writes);
  }

  #keepFloors(writes: readonly Write[]): void {
    for (const inquiry of this.#uneven) {
      const shown = writes.filter((write) => write.progress === undefined && inquiry.shows(write));
      const before = { ...inquiry.description.proof.before };
      for (const write of shown)
        for (const answer of inquiry.answersFor([write])) before[write.id] = answer;
      inquiry.learn({ before });
    }
  }

  /**
   * In a queue, the new writes come after the parts and second copies of the others. They also push an
   * old row out of a listing that is full.
   *
   * @param inquiries those that follow single writes by a reply
   */
  async sendFresh(inquiries: readonly Inquiry[]): Promise<void> {
    const { application, via } = this.#reader;
    await askAll(inquiries, (inquiry) => inquiry.askable(this.held.slice(0, 1)));
    await this.#send(inquiries);
    // To a login that has expired, an application may show an empty list.
    const { renewals } = application;
    if (!inquiries.every((inquiry) => this.isShownBy(inquiry))) await application.renewLogin(via);
    if (application.renewals > renewals) await this.#send(inquiries);
    const like = this.held.find(({ progress }) => progress === undefined);
    for (const inquiry of inquiries) {
      const young = inquiry.answersFor(this.fresh.slice(0, 1));
      this.#controls.set(inquiry, {
        young,
        unwritten: like ? await inquiry.askUnwritten(like) : [],
      });
    }
  }

  isShownBy(inquiry: Inquiry): boolean {
    return this.fresh.some((write) => write.progress === undefined && inquiry.shows(write));
  }

  async #send(inquiries: readonly Inquiry[]): Promise<void> {
    const reader = this.#reader;
    const first = await writeSome(reader, 1, reader.now() + reader.lagMs);
    const isEnough = first.length === 0 || reader.isEmulated === true;
    const whole = [
      ...first,
      ...(await writeTogether(reader, isEnough ? 0 : Math.min(IN_FLIGHT, Math.ceil(reader.rate)))),
    ];
    const cut: Write[] = [];
    for (
      let stage = 1;
      stage < reader.application.file.writes.length && first.length > 0;
      stage += 1
    )
      cut.push(...(await writeSome(reader, 1, reader.now(), stage)));
    this.fresh = [...whole, ...cut].map((write) => ({ ...write, atMs: reader.now() }));
    await awaitShown({ reader, inquiries }, whole);
  }

  /** The read with its answers for these writes. */
  describe(inquiry: Inquiry): ReadDescription {
    const { description } = inquiry;
    const { file } = this.#reader.application;
    const byStage = (writes: readonly Write[]): readonly (readonly ReadAnswer[])[] =>
      description.proof.stages.map((_, stage) =>
        inquiry.answersFor(writes.filter((it) => stageOf(it, file) === stage)),
      );
    const own = { proven: byStage(this.held), fresh: byStage(this.fresh) };
    return { ...description, controls: { ...NO_CONTROLS, ...this.#controls.get(inquiry), ...own } };
  }
}
