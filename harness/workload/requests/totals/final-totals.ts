/**
 * Reads the totals of a request file after the faults, and waits while they break the rule. If they
 * still do, it records what they do without a fault: with new writes, at rest, and at a start.
 */
import {
  batchesOf,
  CONTROLS_NEEDED,
  type Total,
  totalsOf,
  variantsOf,
  withLeftovers,
} from "../../../check/totals/behaviour.ts";
import {
  type Findings,
  findingsOf,
  isSettled,
  type LoadWrite,
} from "../../../check/totals/findings.ts";
import { deviationOf, onlyChanged } from "../../../check/totals/periods.ts";
import type { RecordedTotals } from "../../../record/totals.ts";
import { EXPECTED_BY_CHANCE } from "../read-back/variants.ts";
import { DRAIN_MS, DRAINS_MAX } from "../sending/drain.ts";
import { type Reader, writeSome, writeTogether } from "../sending/reader.ts";
import { type Counter, failedIn, keyOf, movedBetween, type Snapshot } from "./counter.ts";
import { FIRST_BATCH, QUIET_MS, restLimitMsOf, secondBatchOf } from "./learn-steps.ts";
import { type Entry, withEntries } from "./tallies.ts";

export interface FinalSetting {
  readonly reader: Reader;
  readonly counter: Counter;
  /** What the proof has recorded, and the count with which the run began. */
  readonly proof: RecordedTotals;
  readonly start: Snapshot;
  /** The acknowledged writes between that count and the load, and the load's before the faults. */
  readonly beforeLoad: number;
  readonly beforeFaults: number;
  readonly load: () => readonly LoadWrite[];
  readonly drainMs: number;
  readonly readyMs: number;
  readonly lastFaultMs: number;
  readonly loadMs: number;
  readonly onProgress: (line: string) => void;
  readonly onWait: (leftMs: number, what: string) => void;
}

/** How often the totals are counted within a batch, to see one fall. */
const PARTS = 8;

/** How many writes the totals are away from the rule. */
function distanceOf({ checked, sent, agreed }: Findings): number {
  const apart = Math.max(0, Math.ceil(agreed.least) - Math.floor(agreed.most));
  return checked.reduce(
    (sum, it) => sum + (it.isShort ? it.missing : 0) + (it.isOver ? it.writes - sent : 0),
    apart,
  );
}

export class FinalTotals {
  readonly #setting: FinalSetting;
  readonly #reader: Reader;
  readonly #counter: Counter;
  /** The last count of the run, and the controls. Each group of those begins with a `start`. */
  #end: Snapshot;
  readonly #controls: Entry[] = [];
  /** The least distance so far, and when it was reached. */
  #best: { readonly distance: number; readonly atMs: number } | undefined;

  constructor(setting: FinalSetting) {
    this.#setting = setting;
    this.#reader = setting.reader;
    this.#counter = setting.counter;
    this.#end = setting.start;
  }

  get recorded(): RecordedTotals {
    const errors = this.#end.counts.flatMap(({ read, exchange, error }) => {
      const hasReply = read.totals !== "rows" && exchange.reply !== null && !exchange.isLoggedOut;
      return error === undefined ? [] : { read: read.name, error, hasReply };
    });
    return { ...this.#recordedWith([]), beforeLoad: this.#setting.beforeLoad, errors };
  }

  /** Call it before other reads wait, so that the totals share that wait. */
  async begin(): Promise<void> {
    this.#take(await this.#counter.snapshot());
  }

  /** Call it after the last retry. */
  async settle(): Promise<void> {
    const reader = this.#reader;
    const { drainMs, lastFaultMs, proof } = this.#setting;
    this.#take(await this.#counter.snapshot());
    // The read-back's own writes are no sign of a total that gets worse.
    if (this.#hasWorsened) this.#best = undefined;
    this.#take(this.#end);
    await this.#learnLateSteps();
    // The last of the new writes may still be on their way.
    const earliestMs = reader.now() + (proof.lagMs === 0 ? 0 : reader.lagMs);
    const latestMs = reader.now() + DRAINS_MAX * drainMs;
    const dueMs = (): number => {
      const waitedMs = Math.max(earliestMs, (this.#best?.atMs ?? 0) + drainMs);
      // A total that gets worse may be gaining late copies, which end when the locks have expired.
      const lockedMs = this.#hasWorsened ? lastFaultMs + DRAIN_MS : 0;
      return Math.max(Math.min(latestMs, waitedMs), lockedMs);
    };
    const isOpen = (): boolean => failedIn(this.#end) !== undefined || !isSettled(this.#findings);
    while (isOpen() && this.#end.atMs < dueMs() && !reader.isClosed()) {
      this.#setting.onWait(dueMs() - reader.now(), "the totals");
      this.#take(await this.#counter.next(this.#end, dueMs()));
    }
  }

  /** It writes and may inject a fault, so call it last. */
  async control(): Promise<void> {
    const isDue = (): boolean => !isSettled(this.#findings) && !this.#reader.isClosed();
    if (!isDue()) return;
    const hasWorsened = this.#hasWorsened;
    this.#controls.push(["start", await this.#counter.snapshot()]);
    await this.#sampleBatches();
    if (isDue()) await this.#watchIdle(hasWorsened);
  }

  #recordedWith(further: readonly Entry[]): RecordedTotals {
    const { proof, start } = this.#setting;
    const run: readonly Entry[] = [
      ["start", start],
      ["run", this.#end],
    ];
    return onlyChanged(withEntries(proof, [...run, ...this.#controls, ...further]));
  }

  get #findings(): Findings {
    return findingsOf(this.#recordedWith([]), this.#counter.reads, this.#setting.load());
  }

  get #totals(): readonly Total[] {
    return totalsOf(this.#recordedWith([]), this.#counter.reads);
  }

  get #hasWorsened(): boolean {
    return distanceOf(this.#findings) > (this.#best?.distance ?? Number.POSITIVE_INFINITY);
  }

  #take(snapshot: Snapshot): void {
    this.#end = snapshot;
    const distance = failedIn(snapshot) ? Number.POSITIVE_INFINITY : distanceOf(this.#findings);
    if (this.#best === undefined || distance < this.#best.distance)
      this.#best = { distance, atMs: snapshot.atMs };
  }

  /**
   * A table may have got its rows only after the proof. One with a row for each write before the
   * faults gets another proof, whose writes belong to the run.
   */
  async #learnLateSteps(): Promise<void> {
    const reader = this.#reader;
    const { beforeLoad, beforeFaults, drainMs } = this.#setting;
    const least = Math.max(beforeLoad + beforeFaults, FIRST_BATCH + secondBatchOf(reader));
    const late = this.#totals.filter(({ step, run }) => !step && (run?.growth ?? 0) >= least);
    if (late.length === 0) return;
    this.#setting.onProgress("sending new writes, since some tables grew only after the proof");
    const keys = late.map(keyOf);
    const ignored = new Set(this.#totals.map(keyOf).filter((key) => !keys.includes(key)));
    let last = this.#end;
    for (const [index, size] of [1, FIRST_BATCH, secondBatchOf(reader)].entries()) {
      const before = last;
      const isDone = (snapshot: Snapshot): boolean =>
        keys.every((key) => movedBetween(before, snapshot).includes(key));
      await writeSome(reader, size);
      const early = await this.#counter.snapshot();
      const forMs = Math.max(drainMs, restLimitMsOf(reader));
      const untilMs = reader.now() + forMs;
      ({ last } = await this.#counter.awaitRest({ quietMs: forMs, untilMs, isDone }));
      if (!keys.some((key) => movedBetween(before, last).includes(key))) break;
      const limitMs = reader.now() + restLimitMsOf(reader);
      ({ last } = await this.#counter.awaitRest({ quietMs: QUIET_MS, untilMs: limitMs, ignored }));
      if (index === 0) this.#controls.push(["start", last]);
      else this.#controls.push(["sent", early], ["writes", last]);
    }
    this.#best = undefined;
    this.#take(last);
  }

  /** Records the totals once they are in proportion to the writes since the last count, or rest. */
  async #countAfter(after: "writes" | "fault", quietMs: number): Promise<void> {
    const reader = this.#reader;
    const { checked, unchecked } = this.#findings;
    const keys = checked.map(({ total }) => keyOf(total));
    const isDone = (snapshot: Snapshot): boolean =>
      after === "writes" &&
      totalsOf(this.#recordedWith([[after, snapshot]]), this.#counter.reads).every((total) => {
        const period = total.controls.at(-1);
        return (
          !keys.includes(keyOf(total)) || (period && deviationOf(period, total.step ?? 1) === 0)
        );
      });
    const ignored = new Set(unchecked.map(({ total }) => keyOf(total)));
    const untilMs = reader.now() + DRAINS_MAX * quietMs;
    const { last } = await this.#counter.awaitRest({ quietMs, untilMs, ignored, isDone });
    this.#controls.push([after, last]);
  }

  /** Each batch is large enough to show what happens by chance, or takes as long as the load did. */
  async #sampleBatches(): Promise<void> {
    const reader = this.#reader;
    const findings = this.#findings;
    const needed = Math.ceil(
      (EXPECTED_BY_CHANCE * findings.sent) / Math.max(1, distanceOf(findings)),
    );
    // A table that is pruned falls again within as many writes as the run has sent.
    const isShort = findings.checked.some((finding) => finding.isShort);
    const size = Math.max(needed, 2 * secondBatchOf(reader), isShort ? findings.sent : 0);
    const parts = isShort ? PARTS : 1;
    const isHalfShown = (total: Total, _: number, all: readonly Total[]): boolean =>
      variantsOf(total, total.step ?? 1).length > 0 ||
      withLeftovers(total, all, batchesOf).length === CONTROLS_NEEDED - 1;
    for (let batch = 0; batch <= CONTROLS_NEEDED; batch += 1) {
      const forMs = Math.max(this.#setting.loadMs, restLimitMsOf(reader));
      const untilMs = reader.now() + forMs;
      this.#setting.onProgress(
        `sending new writes for up to ${Math.ceil(forMs / 1_000)} s, to see what the totals do without a fault`,
      );
      for (let part = 0; part < parts && reader.now() < untilMs; part += 1) {
        // Parts of one size could each end just as full as they began.
        await writeTogether(reader, Math.ceil(size / parts) + part, untilMs);
        this.#controls.push(["sent", await this.#counter.snapshot()]);
      }
      await this.#countAfter("writes", Math.max(reader.lagMs, QUIET_MS));
      const proportional = this.#totals.filter(({ step }) => step !== undefined);
      if (isSettled(this.#findings) || !proportional.some(isHalfShown)) return;
    }
  }

  /** Rows may come from a timer, or go with age. For the latter, new ones must get as old. */
  async #watchIdle(hasWorsened: boolean): Promise<void> {
    const reader = this.#reader;
    const { loadMs, drainMs } = this.#setting;
    // Rows that new writes lack may only be late.
    const short = this.#findings.checked.filter(({ isShort }) => isShort);
    const isStalled = short.some((finding) => finding.isStalled);
    const usualMs = isStalled ? Math.max(drainMs, reader.lagMs) : reader.lagMs;
    const forMs = hasWorsened ? loadMs + drainMs + restLimitMsOf(reader) : usualMs;
    const untilMs = reader.now() + forMs;
    let last = this.#controls.at(-1)?.[1] ?? this.#end;
    const isExplained = (): boolean =>
      isSettled(
        findingsOf(this.#recordedWith([["idle", last]]), this.#counter.reads, this.#setting.load()),
      );
    while (last.atMs < untilMs && !isExplained() && !reader.isClosed()) {
      this.#setting.onWait(untilMs - reader.now(), "the new writes' totals");
      last = await this.#counter.next(last, untilMs);
    }
    const unlockedMs = this.#setting.lastFaultMs + DRAIN_MS;
    const mayBeLateCopy =
      isExplained() && last.atMs < unlockedMs && short.length === 0 && !reader.isClosed();
    if (!mayBeLateCopy) {
      this.#controls.push(["idle", last]);
      return;
    }
    // Only rows that still come when the locks have expired are a timer's.
    while (reader.now() < unlockedMs && !reader.isClosed()) {
      this.#setting.onWait(unlockedMs - reader.now(), "late copies");
      await reader.pause(Math.ceil(Math.min(QUIET_MS, unlockedMs - reader.now())));
    }
    this.#controls.push(["start", await this.#counter.snapshot()]);
    await this.#watchIdle(true);
  }
}
