/**
 * Runs a user's `.http` request file as the probe. `prove` tests the file before any fault,
 * `choose` and `endpoint` supply the writes, and `readBack` looks for them at the end.
 *
 * The history holds a `write` of the key `<id>` for each attempt, and one operation with the replies
 * of the reads.
 */
import type { Micros } from "../../record/types.ts";
import { type Clock, type Endpoint, TIMEOUT_MS } from "../../rig/connection.ts";
import { hideSecrets } from "../../support/secrets.ts";
import { HttpSender, PING, requestEndpoint } from "../clients/http.ts";
import type { WorkloadOptions } from "../contract.ts";
import type { Choice, KeyValueChoice } from "../history/choice.ts";
import type { Recorder, Slot } from "../history/recorder.ts";
import { hasReached } from "../reach.ts";
import { nextId } from "./ids.ts";
import { firstWrite } from "./proof/first-write.ts";
import { confirm, prove } from "./proof/proof.ts";
import type { WithCopy } from "./read-back/capacity.ts";
import { quoteExamples } from "./read-back/examples.ts";
import { ReadBack } from "./read-back/final-reads.ts";
import { ListingWatch, WATCH_TIMEOUT_MS } from "./read-back/listing-watch.ts";
import { LoadTotals } from "./read-back/load-totals.ts";
import { OwnWrites } from "./read-back/own-writes.ts";
import { recordOf, recordReadBack } from "./read-back/recorded-reads.ts";
import { compareSlots } from "./read-back/slots.ts";
import { Suspects } from "./read-back/suspects.ts";
import { Application } from "./sending/application.ts";
import { readAfterSources } from "./sending/chained-reads.ts";
import { DRAIN_MS } from "./sending/drain.ts";
import { Inquiry } from "./sending/inquiry.ts";
import { LAG_MS, READ_TIMEOUT_MS, type Reader } from "./sending/reader.ts";
import type { SetupRecord } from "./sending/setup-record.ts";
import { Turns } from "./sending/turns.ts";
import type { Write } from "./sending/write.ts";
import { Writer } from "./sending/writer.ts";
import type { RequestFile } from "./syntax/file.ts";
import type { Read } from "./syntax/request.ts";

/** Each write stores something, so it costs more than a request to a plain URL. */
export const PERIOD_MS = 20;
/** A count of a large database may take long, and far longer under an emulator. */
const COUNT_TIMEOUT_MS = 120_000;
/** Between two writes, a count that takes this many times as long as before the load has hung. */
const HUNG_FACTOR = 4;
/** Bounds the memory of a load that only writes. */
const UNREAD_MAX = 10_000;

export interface RequestSetting {
  readonly clock: Clock;
  /** The endpoint for `prove` and `readBack`. */
  readonly target: Endpoint;
  /** Gets the retries of checked writes. */
  readonly recorder?: Recorder;
  readonly options?: WorkloadOptions | undefined;
  readonly timeoutMs?: number | undefined;
  readonly probePeriodMs?: number | undefined;
  readonly warmsEmulator?: boolean | undefined;
  readonly earlierSetup?: SetupRecord | undefined;
  /** The application restarts after `prove`, and another process continues. */
  readonly precedesRestart?: boolean;
}

/** State that later runs reuse if they get the same deployment: the same servers and data. */
interface Known {
  readonly application: Application;
  isProven: boolean;
  readonly precedesRestart: boolean;
}

const knownByDeployment = new WeakMap<object, Known>();

/** The setup that this process has sent to a deployment, if any. */
export function setupSentTo(identity: object): SetupRecord | undefined {
  const known = knownByDeployment.get(identity);
  if (known?.precedesRestart !== true) return known?.application.setupRecord;
  const { setupRecord, lessons } = known.application;
  return known.isProven ? { ...setupRecord, lessons } : setupRecord;
}

export class RequestLoad {
  readonly #setting: RequestSetting;
  readonly #known: Known;
  readonly #reader: Reader;
  /** Undefined unless the user has set it. */
  readonly #givenDrainMs: number | undefined;
  readonly #drainMs: number;
  readonly #writer: Writer;
  readonly #own: OwnWrites;
  #totals: LoadTotals | undefined;
  readonly #watches = new Map<Read, ListingWatch>();
  readonly #senders: HttpSender[] = [];
  readonly #aimedIds = new Set<number>();
  #suspects: Suspects | undefined;
  #renewalsBefore = 0;
  /** The unchecked writes that `readEndpoint` has yet to read, and those that it has read. */
  readonly #unread: Write[] = [];
  readonly #read: Write[] = [];
  /** Ends when no fresh copy of the system is running. */
  #copying: Promise<unknown> = Promise.resolve();
  #readyMs = 0;
  #isClosed = false;

  constructor(file: RequestFile, setting: RequestSetting) {
    const { target, options, clock, recorder } = setting;
    const { earlierSetup, precedesRestart = false } = setting;
    const identity = target.deployment?.identity ?? this;
    const known = knownByDeployment.get(identity);
    this.#setting = setting;
    this.#known =
      known?.application.file.write === file.write
        ? known
        : { application: new Application(file, earlierSetup), isProven: false, precedesRestart };
    knownByDeployment.set(identity, this.#known);
    const given = options?.["drainMs"];
    this.#givenDrainMs = given === undefined ? undefined : Number(given);
    this.#drainMs = this.#givenDrainMs ?? DRAIN_MS;
    this.#reader = this.#readerOf(this.#known.application, target);
    this.#own = new OwnWrites(this.#reader);
    this.#writer = new Writer({
      reader: this.#reader,
      clock,
      target,
      recorder,
      choiceOf: (id) => this.#choiceOf(id),
      lockMs: Math.max(DRAIN_MS, this.#drainMs),
      onFailed: () => {
        this.#suspects?.onFailed();
        void this.#totals?.readIfRecovered(false);
      },
      onAcknowledged: () => {
        this.#suspects?.onAcknowledged();
        void this.#own.readFloors(this.#writer.acknowledged);
        void this.#totals?.readIfRecovered(true);
        // Under an emulator, a read must not add to the writes that wait.
        if (setting.warmsEmulator === true && (recorder?.inFlightWrites() ?? 0) > 1) return;
        for (const watch of this.#watches.values()) void watch.readIfDue();
      },
    });
  }

  /** How long a write takes with its reads. Undefined unless writes must go one at a time. */
  get turnMs(): number | undefined {
    return this.#known.application.lessons.turnMs;
  }

  /** Whether the writes of another load would spoil its checks. */
  get isExclusive(): boolean {
    return this.turnMs !== undefined || this.#known.application.lessons.totals !== undefined;
  }

  #readsBy(kind: Read["by"]): readonly Read[] {
    const { application } = this.#reader;
    return application.file.reads.filter(
      (read) => application.habitsOf(read).description.by === kind,
    );
  }

  /**
   * Waits until a write is acknowledged. On a new deployment it also tests that the file's reads
   * find that write, and find no id that was never written.
   * @throws HarnessError BAD_REQUESTS with the exchange; WORKLOAD_FAILED if nothing is served
   */
  async prove(readyMs: number, onProgress?: (line: string) => void): Promise<void> {
    const known = this.#known;
    const { target, warmsEmulator, earlierSetup } = this.#setting;
    this.#readyMs = readyMs;
    // A cold emulator may need a minute for a login, and a setup may not be repeatable.
    const reader =
      warmsEmulator === true ? this.#readerOf(known.application, target, readyMs) : this.#reader;
    const isNew = !known.isProven && earlierSetup?.lessons === undefined;
    const writesBefore = known.application.ledger.writes.size;
    try {
      if (isNew) await prove(reader, readyMs, onProgress);
      const first = isNew
        ? null
        : await (known.isProven ? firstWrite : confirm)(reader, readyMs, onProgress);
      known.isProven = true;
      await this.#own.hold(first === null ? [] : [first]);
      this.#totals = await LoadTotals.begin(this.#reader, writesBefore);
    } catch (error: unknown) {
      if (!this.#isClosed) throw error;
    }
    this.#renewalsBefore = known.application.renewals;
    if (this.turnMs !== undefined) this.#writer.turns = this.#turns();
    // An emulated VM has no time to spare for more reads.
    if (onProgress !== undefined && warmsEmulator !== true)
      this.#suspects = new Suspects(this.#reader, this.#writer, onProgress);
    if (target.deployment?.startCopy !== undefined) return;
    // At Level 3 a read survives a crash, and one that is given up would still keep the VM busy.
    const timeoutMs = warmsEmulator === true ? undefined : WATCH_TIMEOUT_MS;
    for (const read of this.#readsBy("listing")) {
      const watcher = this.#readerOf(known.application, target, timeoutMs);
      this.#watches.set(read, new ListingWatch(watcher, read));
    }
  }

  #turns(): Turns {
    const reader = this.#reader;
    const latest = this.#readsBy("latest").map((read) => new Inquiry(reader, read));
    const totals = reader.application.lessons.readsOutages ? this.#totals : undefined;
    if (totals === undefined) return new Turns(reader, latest, this.#writer);
    const timeoutMs = Math.max(
      this.#setting.timeoutMs ?? TIMEOUT_MS,
      HUNG_FACTOR * totals.start.tookMs,
    );
    const { via } = this.#readerOf(reader.application, this.#setting.target, Math.ceil(timeoutMs));
    return new Turns(reader, latest, this.#writer, (hasFailed) => totals.readIfDue(via, hasFailed));
  }

  /** Call it when the baseline begins, and when the faults do. */
  phase(name: "calm" | "fault"): void {
    this.#suspects?.phase(name);
    if (name !== "fault") return;
    this.#writer.beginFaults();
    this.#own.beginFaults();
  }

  /** The probe's next operation. */
  choose(): Choice {
    return this.#reader.application.file.reads.length === 0 ? PING : this.#choiceOf(nextId());
  }

  /** A fault is aimed at this write, so a story prefers it as its example. */
  aimedAt({ value }: Choice): void {
    this.#aimedIds.add(Number(value));
  }

  #choiceOf(id: number): KeyValueChoice {
    const value = String(id);
    return { f: "write", key: value, value, role: "probe" };
  }

  /** Performs those operations from one site. Any other call sends a write that is not checked. */
  endpoint(cluster: Endpoint): Endpoint {
    return requestEndpoint(cluster, async (via, [, value]) => {
      if (value !== undefined) return this.#writer.send(via, Number(value));
      const { id, failure, picked } = await this.#reader.application.write(via, nextId());
      if (failure !== null) return failure;
      if (this.#unread.push({ id, picked }) > UNREAD_MAX) this.#unread.shift();
      return { kind: "ok", value: null };
    });
  }

  hasUnreadWrite(): boolean {
    return this.#unread.length > 0;
  }

  /**
   * Each call sends the file's first read for another write of `endpoint`, to time it. A cache would hide
   * the statements of a repeated read. Without an unread write, it takes the one read longest ago.
   */
  readEndpoint(cluster: Endpoint): Endpoint {
    return requestEndpoint(cluster, async (via) => {
      const { application } = this.#reader;
      const [read] = application.file.reads;
      const write = this.#unread.pop() ?? this.#read.shift();
      if (read === undefined || write === undefined)
        return { kind: "fail", error: "there is no write to read" };
      this.#read.push(write);
      const { failure } = await readAfterSources({ application, via }, read, write);
      return failure ?? { kind: "ok", value: null };
    });
  }

  /** Call it once the load has stopped. Only `readBack` sends further retries. */
  finishRetries(deadline: Micros): Promise<void> {
    this.#suspects?.stop();
    return this.#writer.finish(deadline);
  }

  /**
   * Looks for every write that may be stored, and waits up to `drainMs` for the application's queues
   * to deliver missing ones. Only the final answers are recorded, so an interrupted wait shows no
   * loss.
   *
   * @param lastFaultAt default: now
   */
  async readBack(
    slot: Slot,
    onProgress: (line: string) => void = () => undefined,
    lastFaultAt: Micros = this.#setting.clock.now(),
  ): Promise<void> {
    const { application } = this.#reader;
    if (application.file.reads.length === 0) return;
    this.#own.beginFaults();
    const writer = this.#writer;
    await writer.outlastLocks(onProgress);
    await writer.turns?.finish();
    const lastFaultMs = lastFaultAt / 1_000;
    const times = { drainMs: this.#drainMs, readyMs: this.#readyMs, lastFaultMs };
    const readBack = new ReadBack({
      ...times,
      reader: this.#reader,
      writer,
      own: this.#own,
      totals: this.#totals,
      isDrainGiven: this.#givenDrainMs !== undefined,
      renewalsBefore: this.#renewalsBefore,
      watches: this.#watches,
      withCopy: this.#withCopy,
      onProgress,
    });
    const { renewals } = application;
    await readBack.run();
    const totals = this.#totals && { totals: this.#totals.recorded };
    const exchanges = await quoteExamples(readBack, this.#reader, writer, this.#aimedIds);
    const recorded = { ...recordOf(readBack, writer, this.#reader), ...totals, exchanges };
    writer.close();
    // This writes too, so it comes after the reads.
    const hasEndedLogin = await this.#hasEndedLogin(renewals);
    if (!this.#isClosed)
      recordReadBack(slot, { readBack: recorded, ...(hasEndedLogin && { hasEndedLogin }) });
  }

  /** Whether any login that the load has replaced is still refused. */
  async #hasEndedLogin(renewals: number): Promise<boolean> {
    const { application, via } = this.#reader;
    for (let renewal = this.#renewalsBefore; renewal < renewals && !this.#isClosed; renewal += 1)
      if (await application.hasEndedLogin(via, renewal)) return true;
    return false;
  }

  /** Tests whether the faults have cost the application some of its capacity. Call it last. */
  async checkSlots(onProgress: (line: string) => void = () => undefined): Promise<void> {
    const { slots } = this.#setting.target.deployment ?? {};
    const clients = slots?.clients() ?? 0;
    const times = { drainMs: this.#drainMs, readyMs: this.#readyMs };
    const how = { ...times, clients, withCopy: this.#withCopy, onProgress };
    const found = await compareSlots(this.#reader, how);
    if (found !== null && !this.#isClosed) slots?.report(found);
  }

  close(): void {
    this.#isClosed = true;
    this.#suspects?.stop();
    this.#writer.close();
    for (const sender of this.#senders) sender.close();
  }

  #readerOf(application: Application, target: Endpoint, ownTimeoutMs?: number): Reader {
    const { clock, timeoutMs = 0 } = this.#setting;
    const { redact = String } = target.deployment ?? {};
    const isClosed = (): boolean => this.#isClosed;
    const via = new HttpSender(target, ownTimeoutMs ?? Math.max(timeoutMs, READ_TIMEOUT_MS));
    const countVia = new HttpSender(target, Math.max(ownTimeoutMs ?? 0, COUNT_TIMEOUT_MS));
    this.#senders.push(via, countVia);
    return {
      application,
      via,
      countVia,
      isEmulated: this.#setting.warmsEmulator === true,
      // A `drainMs` set by the user may mean a slow pipeline, so it also applies without a fault.
      lagMs: this.#givenDrainMs ?? LAG_MS,
      rate: 1_000 / (this.#setting.probePeriodMs ?? PERIOD_MS),
      now: () => clock.now() / 1_000,
      pause: (ms) => clock.until(isClosed, clock.now() + ms * 1_000),
      isClosed,
      hasReached: (sentAtMs, withinMs) =>
        hasReached(clock, target, { sentAt: 1_000 * sentAtMs, withinMs, isClosed }),
      hideSecrets: (text) => redact(hideSecrets(text)),
    };
  }

  /** Several reads may each ask for a copy. They get them in turn. */
  readonly #withCopy: WithCopy = (use) => {
    const result = this.#copying.then(() => this.#onCopy(use));
    this.#copying = result.catch(() => undefined);
    return result;
  };

  /** Runs `use` on a fresh copy of the system, to tell a listing's size limit from a hang. */
  readonly #onCopy: WithCopy = async (use) => {
    const { target } = this.#setting;
    const copy = await target.deployment?.startCopy?.();
    if (copy === undefined) throw new Error("no fresh copy of this system can be started");
    const application = new Application(this.#reader.application.file);
    const reader = this.#readerOf(application, {
      ...target,
      tunnel: copy.tunnel,
      services: copy.services,
    });
    try {
      return await use(reader);
    } finally {
      reader.via.close();
      await copy.stop();
    }
  };
}
