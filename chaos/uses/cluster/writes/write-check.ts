/**
 * Sends the write of a live cluster's request file, and reads the writes back after each recovery.
 * docs/reference/cluster.md describes the result.
 *
 * Reading begins only with an acknowledged write, and any disturbance of the cluster ends it. So it
 * never competes with a recovery, and no result rests on answers from before a failure.
 */
import type { WriteFigures } from "../../../../harness/record/incidents.ts";
import type { Ending, SystemSession } from "../../../../harness/rig/connection.ts";
import { messageOf } from "../../../../harness/support/errors.ts";
import { type HttpSender, requestEndpoint } from "../../../../harness/workload/clients/http.ts";
import { countRowsSince, nextId } from "../../../../harness/workload/requests/ids.ts";
import { Application } from "../../../../harness/workload/requests/sending/application.ts";
import { DRAIN_MS } from "../../../../harness/workload/requests/sending/drain.ts";
import type { Write } from "../../../../harness/workload/requests/sending/write.ts";
import type { RequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import type { ReadsStatus } from "../control/control.ts";
import { Errand, type ErrandSetting } from "./errand.ts";
import { KEPT_MAX, KeptWrites } from "./kept-writes.ts";
import { type LiveProof, proveLive, withoutTotals } from "./live-proof.ts";
import { type Findings, Survey } from "./survey.ts";
import { Tally } from "./tally.ts";

/** At the slow pace, this also bounds the writes in flight to 30. */
const WRITE_TIMEOUT_MS = 30_000;
/** The probes measure at their quick pace for this long after a disturbance. */
const CALM_MS = 1_000;
/** The pause after a reading is this multiple of its duration, and at least `CALM_MS`. */
const PAUSE_FACTOR = 3;
/** As many old writes as a run's proof has must agree before slow work changes the yardstick. */
const OLD_CONTROLS = 50;
/** A proof that has failed is repeated after this long, and then ever less often. */
const RETRY_MS = 10_000;
const NO_READ: LiveProof = {
  reads: [],
  writes: [],
  notes: ["the request file has no read"],
  unchecked: [],
  hasFailed: false,
};

export interface WriteCheckSetting extends ErrandSetting {
  readonly file: RequestFile;
  /** Those in which a `COUNT` or an `EXEC` can run. */
  readonly services: readonly string[];
  /** Default: `DRAIN_MS`. */
  readonly drainMs?: number;
}

export interface WriteCheckListener {
  /** @param incident the time of its start */
  onFigures(incident: string, figures: WriteFigures): void;
  /** An outage may have begun while `isSlow` was true. */
  onHiddenOutage(): void;
}

export class WriteCheck {
  readonly #setting: WriteCheckSetting;
  readonly #listener: WriteCheckListener;
  readonly #application: Application;
  readonly #kept = new KeptWrites();
  /** The last incident's, after those that still have suspects. */
  #tallies: readonly Tally[] = [];
  /** The start of the incident that is open. */
  #incident: string | undefined;
  #proof: LiveProof | undefined;
  #isProofDue: boolean;
  #errand: Errand | undefined;
  #survey: Survey | undefined;
  #isBusy = false;
  #restsUntilMs = 0;
  #retry = { atMs: Number.POSITIVE_INFINITY, pauseMs: RETRY_MS };

  constructor(setting: WriteCheckSetting, listener: WriteCheckListener) {
    this.#setting = setting;
    this.#listener = listener;
    this.#application = new Application(withoutTotals(setting.file));
    this.#isProofDue = setting.file.reads.length > 0;
    if (!this.#isProofDue) this.#proof = NO_READ;
  }

  /** Each call of the session sends the write once. */
  dial(): SystemSession {
    const endpoint = requestEndpoint(this.#setting.target, (via) => this.#write(via));
    return endpoint.dial({ timeoutMs: WRITE_TIMEOUT_MS, keepAlive: false });
  }

  status(): ReadsStatus {
    if (this.#proof === undefined) return { state: "testing", reads: [], notes: [] };
    const { reads, notes } = this.#proof;
    const state = reads.length > 0 ? "ready" : "not-checked";
    return { state, reads: reads.map(({ name }) => name), notes };
  }

  /** One of its reads is so slow that it may hold up the probes. */
  isSlow(): boolean {
    return this.#errand?.isSlow() === true;
  }

  /** @param incident the start of the one that is open now */
  follow(incident: string | undefined): void {
    if (incident === this.#incident) return;
    this.#incident = incident;
    if (incident === undefined) return;
    this.#abandon("the next incident began first, and its figure includes these writes");
    this.#tallies = [...this.#tallies, new Tally(incident)];
    this.disturb();
  }

  /** Writes may have been lost just now. */
  disturb(): void {
    if (this.isSlow()) this.#listener.onHiddenOutage();
    this.makeWay();
    // No queue delivers during an outage, so each wait starts again with the next reading.
    for (const waiting of this.#tallies) waiting.waitsUntilMs = undefined;
    const tally = this.#tallies.at(-1);
    if (tally === undefined || this.#incident === undefined) return;
    tally.isDue = (this.#proof?.reads.length ?? 0) > 0;
    if (!tally.isDue) {
      tally.giveUp(this.#proof?.notes.join("; ") ?? "the reads had not been tested yet");
      // What made the proof fail may be over after this incident.
      this.#isProofDue = this.#proof !== NO_READ;
    }
    this.#publish();
  }

  /** Stops reading for a moment. */
  makeWay(): void {
    this.#errand?.close();
    this.#errand = undefined;
    this.#survey = undefined;
    this.#restsUntilMs = this.#nowMs() + CALM_MS;
  }

  #nowMs(): number {
    return this.#setting.clock.now() / 1_000;
  }

  async #write(via: HttpSender): Promise<Ending> {
    const sentAtMs = this.#nowMs();
    const submission = this.#application.begin(nextId());
    const { id, picked, drawn, doubt, failure } = await this.#application.submit(via, submission);
    const write = { id, picked, drawn, doubt };
    if (failure !== null) {
      const progress = { acknowledged: submission.done, sent: submission.sent };
      if (progress.sent > 0) this.#kept.add([{ ...write, progress, isOpen: true }]);
      this.disturb();
      return failure;
    }
    this.#keep(write);
    // A reading that begins now has the whole pause before the next write.
    if (!this.#isBusy && sentAtMs >= this.#restsUntilMs) void this.#work(write);
    return { kind: "ok", value: null };
  }

  /** The writes from before a failure must not make room for those after it. */
  #keep(write: Write): void {
    const due = this.#tallies.find(({ isDue }) => isDue);
    this.#kept.add([write]);
    const forgotten = this.#kept.keepLast(due === undefined ? KEPT_MAX : 2 * KEPT_MAX);
    if (forgotten > 0) due?.giveUp("the cluster was not calm for long enough to read them all");
  }

  async #work(fresh: Write): Promise<void> {
    const suspects = this.#tallies.flatMap((tally) => [...tally.suspects.keys()]);
    const due = this.#tallies.find(({ isDue }) => isDue);
    this.#isProofDue ||= this.#nowMs() >= this.#retry.atMs;
    if (!this.#isProofDue && due === undefined && suspects.length === 0) return;
    const beganAtMs = this.#nowMs();
    this.#errand ??= new Errand(this.#application, this.#setting, () =>
      this.#listener.onHiddenOutage(),
    );
    const errand = this.#errand;
    this.#isBusy = true;
    countRowsSince(Math.min(...[...this.#kept.all, ...suspects].map(({ id }) => id)));
    try {
      await (this.#isProofDue ? this.#prove(errand) : this.#read(errand, fresh, due));
    } catch (error: unknown) {
      // A reply that the comparison cannot take must not end the cluster.
      this.#abandon(`the read-back has failed: ${errand.reader.hideSecrets(messageOf(error))}`);
      for (const tally of this.#tallies) tally.endWait();
    } finally {
      countRowsSince(undefined);
      this.#isBusy = false;
    }
    if (errand.reader.isClosed()) return;
    const tookMs = this.#nowMs() - beganAtMs;
    const isWaiting = this.#tallies.some((tally) => tally.suspects.size > 0);
    if (isWaiting) this.#restsUntilMs = this.#nowMs() + Math.max(CALM_MS, PAUSE_FACTOR * tookMs);
    this.#publish();
  }

  async #prove({ reader }: Errand): Promise<void> {
    let judged: readonly Write[] = [];
    const earlier = (): readonly Write[] => {
      judged = this.#kept.all;
      return this.#kept.acknowledged;
    };
    const proof = await proveLive(reader, earlier, this.#setting.services);
    if (reader.isClosed()) return;
    this.#proof = proof;
    this.#isProofDue = false;
    const { pauseMs } = this.#retry;
    const isRetried = proof.hasFailed && proof.reads.length === 0;
    const atMs = isRetried ? reader.now() + pauseMs : Number.POSITIVE_INFINITY;
    this.#retry = { atMs, pauseMs: isRetried ? 2 * pauseMs : RETRY_MS };
    const ids = new Set(proof.writes.map(({ id }) => id));
    this.#kept.remove([...judged, ...this.#kept.all.filter(({ id }) => ids.has(id))]);
    this.#kept.add(proof.writes);
  }

  async #read({ reader }: Errand, fresh: Write, due: Tally | undefined): Promise<void> {
    const { drainMs = DRAIN_MS } = this.#setting;
    const kept = due === undefined ? [] : this.#kept.all;
    const old = this.#kept.acknowledged.filter((it) => it !== fresh).slice(0, OLD_CONTROLS);
    const asked = this.#tallies.map(
      (tally) => [tally, [...tally.suspects.keys(), ...(tally === due ? kept : [])]] as const,
    );
    const beganAtMs = reader.now();
    this.#survey ??= new Survey(reader, this.#proof ?? NO_READ, old, fresh);
    const findings = await this.#survey.read(asked.flatMap(([, writes]) => writes));
    if (reader.isClosed()) return;
    this.#kept.remove(kept);
    for (const [tally, writes] of asked.filter(([it, own]) => it === due || own.length > 0)) {
      const intact = tally.take(writes, findings);
      if (tally === due || intact.length > 0) tally.waitsUntilMs = undefined;
      tally.waitsUntilMs ??= reader.now() + drainMs;
      const unread = beganAtMs >= tally.waitsUntilMs ? tally.endWait() : [];
      this.#kept.add([...intact, ...unread].filter(({ isOpen }) => isOpen !== true));
    }
    if (due === undefined) return;
    due.isDue = false;
    due.isLowerBound ||= this.#kept.hasForgotten && isOldestLost(kept, findings);
  }

  /** What has not been read by now cannot be told from the losses of a later failure. */
  #abandon(why: string): void {
    for (const tally of this.#tallies) {
      if (tally.isDue) tally.giveUp(why);
      tally.isDue = false;
      this.#kept.add(tally.releaseUnread());
    }
  }

  #publish(): void {
    for (const tally of this.#tallies) this.#listener.onFigures(tally.incident, tally.figures());
    const last = this.#tallies.at(-1);
    this.#tallies = this.#tallies.filter((tally) => tally === last || tally.suspects.size > 0);
  }
}

function isOldestLost(writes: readonly Write[], { outcomes }: Findings): boolean {
  const oldest = writes.find(({ isOpen }) => isOpen !== true);
  return oldest !== undefined && outcomes.get(oldest)?.kind === "lost";
}
