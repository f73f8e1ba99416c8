/**
 * Runs a user's `.http` request file as the probe, the client that writes at a fixed rate to
 * measure downtime. `prove` tests the file before any fault, `choose` and `endpoint` supply the
 * writes, and `readBack` looks for them at the end.
 *
 * The history holds key-value operations, so the built-in checkers apply: a `write` and a `read` of
 * the key `<id>`. If the file's read is a listing, which returns all writes, the history has an
 * `append` for each write and one `list`.
 */
import {
  DESTROYED,
  FAILING_READ_KEY,
  NEW_WRITE_KEY,
  UNREADABLE,
} from "../../record/read-back-codes.ts";
import type { Clock, Ending, Endpoint, SystemSession } from "../../rig/connection.ts";
import { hideSecrets } from "../../support/secrets.ts";
import { type Choice, readBack } from "../choice.ts";
import { HttpSender, PING, requestEndpoint } from "../clients/http.ts";
import type { WorkloadOptions } from "../contract.ts";
import type { Slot } from "../recorder.ts";
import { Application, type Write } from "./application.ts";
import type { WithCopy } from "./capacity.ts";
import { failingReadOf } from "./failing-reads.ts";
import type { RequestFile } from "./file.ts";
import { nextId } from "./ids.ts";
import { searchFor } from "./missing-writes.ts";
import { firstWrite, prove } from "./proof.ts";
import { READ_TIMEOUT_MS, type Reader } from "./search.ts";
import type { SetupRecord } from "./setup-record.ts";
import { compareSlots } from "./slots.ts";

/**
 * How long to wait for missing writes after the faults. BullMQ redelivers a job after up to 60 s,
 * and SQS, JetStream and Kafka after 30 to 45 s.
 */
export const DRAIN_MS = 70_000;
/** The same wait without a fault. Nothing is redelivered, and a wrong read should fail soon. */
const LAG_MS = 10_000;
/** Bounds the memory of a load that only writes. */
const UNREAD_MAX = 10_000;

export interface RequestSetting {
  readonly clock: Clock;
  /** The endpoint for `prove` and `readBack`. */
  readonly target: Endpoint;
  /** Separates the listings of several VMs or sites. */
  readonly prefix?: string;
  readonly options?: WorkloadOptions | undefined;
  readonly timeoutMs?: number | undefined;
  readonly earlierSetup?: SetupRecord | undefined;
}

/** State that later runs reuse if they get the same deployment: the same servers and data. */
interface Known {
  readonly application: Application;
  /** How many rows of a listing one write has. Null until `prove` has run. */
  rowsPerWrite: number | null;
}

const knownByDeployment = new WeakMap<object, Known>();

/** The setup that this process has sent to a deployment, if any. */
export function setupSentTo(identity: object): SetupRecord | undefined {
  return knownByDeployment.get(identity)?.application.setupRecord;
}

export class RequestLoad {
  readonly #setting: RequestSetting;
  readonly #known: Known;
  readonly #reader: Reader;
  readonly #drainMs: number;
  readonly #listKey: string;
  /** The probe's ids. Any of them may have been stored. */
  readonly #sent: number[] = [];
  readonly #acknowledged: Write[] = [];
  readonly #senders: HttpSender[] = [];
  readonly #renewalsBefore: number;
  /** The unchecked writes that `readEndpoint` has yet to read, and those that it has read. */
  readonly #unread: Write[] = [];
  readonly #read: Write[] = [];
  #readyMs = 0;
  #isClosed = false;

  constructor(file: RequestFile, setting: RequestSetting) {
    const { target, prefix = "", options } = setting;
    const identity = target.deployment?.identity ?? this;
    const known = knownByDeployment.get(identity);
    this.#setting = setting;
    this.#known =
      known?.application.file.write === file.write
        ? known
        : { application: new Application(file, setting.earlierSetup), rowsPerWrite: null };
    knownByDeployment.set(identity, this.#known);
    this.#renewalsBefore = this.#known.application.renewals;
    this.#drainMs = Number(options?.["drainMs"] ?? DRAIN_MS);
    this.#listKey = `${prefix}writes`;
    this.#reader = this.#readerOf(this.#known.application, target);
  }

  /**
   * Waits until a write is acknowledged. On a new deployment it also tests that the file's read
   * finds that write, and finds no id that was never written.
   * @throws HarnessError BAD_REQUESTS with the exchange; WORKLOAD_FAILED if nothing is served
   */
  async prove(readyMs: number, onProgress?: (line: string) => void): Promise<void> {
    const known = this.#known;
    this.#readyMs = readyMs;
    try {
      if (known.rowsPerWrite === null)
        known.rowsPerWrite = await prove(this.#reader, readyMs, onProgress);
      else await firstWrite(this.#reader, readyMs, onProgress);
    } catch (error: unknown) {
      if (!this.#isClosed) throw error;
    }
  }

  /** The probe's next operation. */
  choose(): Choice {
    const { read, isListing } = this.#reader.application.file;
    if (read === undefined) return PING;
    const value = String(nextId());
    if (isListing) return { f: "append", key: this.#listKey, value, role: "probe" };
    return { f: "write", key: value, value, role: "probe" };
  }

  /** Performs those operations from one site. Any other call sends a write that is not checked. */
  endpoint(cluster: Endpoint): Endpoint {
    return requestEndpoint(cluster, async (via, [, value]) => {
      const isChecked = value !== undefined;
      const id = isChecked ? Number(value) : nextId();
      if (isChecked) this.#sent.push(id);
      const { failure, picked, missing, doubt } = await this.#reader.application.write(via, id);
      if (failure !== null) return failure;
      const write = { id, picked, missing, doubt };
      if (isChecked) this.#acknowledged.push(write);
      else if (this.#unread.push(write) > UNREAD_MAX) this.#unread.shift();
      return { kind: "ok", value: null };
    });
  }

  hasUnreadWrite(): boolean {
    return this.#unread.length > 0;
  }

  /**
   * Each call sends the file's read for another write of `endpoint`, to time it. A cache would hide
   * the statements of a repeated read. Without an unread write, it takes the one read longest ago.
   */
  readEndpoint(cluster: Endpoint): Endpoint {
    return requestEndpoint(cluster, async (via) => {
      const { application } = this.#reader;
      const { read } = application.file;
      const write = this.#unread.pop() ?? this.#read.shift();
      if (read === undefined || write === undefined)
        return { kind: "fail", error: "there is no write to read" };
      this.#read.push(write);
      const { failure } = await application.read(via, read, write);
      return failure ?? { kind: "ok", value: null };
    });
  }

  /**
   * Looks for every acknowledged write, and waits up to `drainMs` for the application's queues to
   * deliver missing ones. Only the final answers are recorded, so an interrupted wait shows no
   * loss.
   */
  async readBack(slot: Slot, onProgress: (line: string) => void = () => undefined): Promise<void> {
    const { read, isListing } = this.#reader.application.file;
    if (read === undefined) return;
    const how = {
      reader: this.#reader,
      read,
      drainMs: this.#drainMs,
      readyMs: this.#readyMs,
      renewalsBefore: this.#renewalsBefore,
      withCopy: this.#withCopy,
      onProgress,
    };
    const { search, absence } = await searchFor(this.#acknowledged, how);
    const { error: failingRead, destroyed } = await failingReadOf(search, this.#acknowledged, how);
    if (this.#isClosed) return;
    if (failingRead !== undefined)
      record(slot, readBack("read", FAILING_READ_KEY), { kind: "fail", error: failingRead });
    const failureOf = ({ id, doubt }: Write): Ending | undefined => {
      if (search.counts.has(id)) return undefined;
      const why = absence.kind === "unreadable" ? absence.why : doubt;
      const error = search.errors.get(id) ?? (why && `${UNREADABLE}${why}`);
      if (destroyed?.has(id)) return { kind: "fail", error: `${DESTROYED}${error}` };
      return error === undefined ? undefined : { kind: "fail", error };
    };
    if (absence.kind === "stalled")
      record(slot, readBack("read", NEW_WRITE_KEY), { kind: "ok", value: null });
    if (isListing) {
      const value = this.#sent.flatMap((id) => this.#copiesOf(id, search.counts.get(id) ?? 0));
      const failure = this.#acknowledged.map(failureOf).find(Boolean);
      record(slot, readBack("list", this.#listKey), failure ?? { kind: "ok", value });
      return;
    }
    for (const write of this.#acknowledged) {
      const value = search.counts.has(write.id) ? String(write.id) : null;
      record(slot, readBack("read", String(write.id)), failureOf(write) ?? { kind: "ok", value });
    }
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
    for (const sender of this.#senders) sender.close();
  }

  /** Repeats an id once for each time that the listing shows its write, to expose duplicates. */
  #copiesOf(id: number, rows: number): readonly string[] {
    const copies = Math.max(Math.sign(rows), Math.floor(rows / (this.#known.rowsPerWrite ?? 1)));
    return Array<string>(copies).fill(String(id));
  }

  #readerOf(application: Application, target: Endpoint): Reader {
    const { clock, timeoutMs = 0 } = this.#setting;
    const { redact = String } = target.deployment ?? {};
    const isClosed = (): boolean => this.#isClosed;
    const via = new HttpSender(target, Math.max(timeoutMs, READ_TIMEOUT_MS));
    this.#senders.push(via);
    return {
      application,
      via,
      // A `drainMs` set by the user may mean a slow pipeline, so it also applies without a fault.
      lagMs: this.#drainMs === DRAIN_MS ? LAG_MS : this.#drainMs,
      now: () => clock.now() / 1_000,
      pause: (ms) => clock.until(isClosed, clock.now() + ms * 1_000),
      isClosed,
      hideSecrets: (text) => redact(hideSecrets(text)),
    };
  }

  /** Runs `use` on a fresh copy of the system, to tell a listing's size limit from a hang. */
  readonly #withCopy: WithCopy = async (use) => {
    const { target } = this.#setting;
    const copy = await target.deployment?.startCopy?.();
    if (copy === undefined) throw new Error("no fresh copy of this system can be started");
    const application = new Application(this.#reader.application.file);
    const reader = this.#readerOf(application, { ...target, tunnel: copy.tunnel });
    try {
      return await use(reader);
    } finally {
      reader.via.close();
      await copy.stop();
    }
  };
}

/** Adds an operation whose result is already known to the history. */
function record(slot: Slot, choice: Choice, ending: Ending): void {
  const close = (): void => undefined;
  const invoke: SystemSession["invoke"] = (_method, _args, done) => done(ending);
  slot.start(choice, { isOpen: () => true, invoke, close }, close);
}
