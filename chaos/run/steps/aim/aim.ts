/**
 * Aims a fault of a series at a flush of the guest. The active host holds the flush, the scenario's
 * fault follows, and `finish` records the aim and releases a host that has survived.
 *
 * The first aims pause the probe and send one write at a time, since the crowd's flushes would
 * outnumber those of a write's background work. A rehearsal finds that write's crash points
 * (points.ts). Once each is hit, the aims count flushes under the crowd, for the bugs that need two
 * writes.
 */
import type { FieldsOf } from "../../../../harness/record/events.ts";
import type { Micros } from "../../../../harness/record/types.ts";
import type { LoneStatus } from "../../../../harness/rig/client.ts";
import { forkRandom } from "../../../../harness/workload/random/forked-random.ts";
import type { FlushWatch } from "../../../../node/core/machine/flush-watch.ts";
import { isFaultStep, type PlanStep } from "../../../plan/steps.ts";
import { awaitInstant, deadlineOf, type SeriesRun } from "../series.ts";
import { type CrashPoint, choosePoint, crashPointsOf, isMarked } from "./points.ts";
import { hostToAimAt } from "./target.ts";
import { followFlushes, type Watch } from "./watch.ts";

/** Work that follows a write after a longer silence is not taken for that write's. */
const QUIET_US = 2_000_000;
/** A guest that is not quiet by then flushes without writes. */
const QUIET_WITHIN_US = 3 * QUIET_US;
const REPLY_WITHIN_US = 500_000;
/** For one fault, with the rehearsal. A foreign flush spoils a write, and as a rehearsal the next. */
const LONE_WRITES_MAX = 4;

/** What the latest lone write that ran to its end has shown. */
interface Rehearsal {
  readonly points: readonly CrashPoint[];
  readonly hasBackgroundWork: boolean;
  readonly tookUs: Micros;
}

type Aim = Pick<FieldsOf<"aimed">, "flush" | "flushes" | "isAlone" | "value">;

/** What `finish` must undo and record. */
interface Attempt {
  readonly host: string;
  watch?: Watch;
  stoppedAt?: Micros;
  pausedAt?: Micros;
  /** Set if a lone write failed: the service's own outage may have begun there. */
  pauseEndsAt?: Micros;
  aim?: Aim;
  /** Of an aim at a lone write. */
  point?: CrashPoint;
}

export class Aimer {
  readonly #run: SeriesRun;
  /** The keys of the points that were hit. */
  readonly #hit = new Set<string>();
  #rehearsal: Rehearsal | null = null;
  #idleGapUs: Micros | null = null;
  #crowdAims = 0;
  #attempt: Attempt | null = null;

  constructor(run: SeriesRun) {
    this.#run = run;
  }

  /** True once the host holds a flush. Call `finish` after the fault. False: take it at random. */
  async hold(step: PlanStep, stepNumber: number): Promise<boolean> {
    const { rig, workload } = this.#run;
    const host = hostToAimAt(step, rig);
    if (host === null || workload.probeStatus?.()?.crowd === undefined) return false;
    let isHeld = false;
    try {
      if (this.#rehearsal === null || this.#openPoints().length > 0)
        isHeld = await this.#holdAlone({ host }, stepNumber);
      if (!isHeld && this.#isEachPointHit()) {
        this.finish();
        isHeld = await this.#holdInCrowd({ host }, stepNumber);
      }
      isHeld &&= rig.isRedundant();
      return isHeld;
    } finally {
      if (!isHeld) this.finish();
      // The probe must be back when the outage begins.
      else workload.lone?.("resume");
    }
  }

  /** @param faultAt absent if no fault followed */
  finish(faultAt?: Micros): void {
    const { rig, workload } = this.#run;
    const attempt = this.#attempt;
    if (attempt === null) return;
    this.#attempt = null;
    workload.lone?.("resume");
    workload.crowd?.(false);
    // A frozen host reads the request when it resumes.
    if (rig.alive(attempt.host)) void rig.watchFlushes?.(attempt.host, null);
    const { held, hasExpired } = attempt.watch?.seen() ?? {};
    const fromAtUs = attempt.pausedAt ?? held?.at;
    const toAtUs = attempt.pauseEndsAt ?? faultAt ?? rig.now();
    const { stoppedAt: stoppedAtUs } = attempt;
    const kind = stoppedAtUs === undefined ? { isHold: true } : { isHold: false, stoppedAtUs };
    if (fromAtUs !== undefined && fromAtUs < toAtUs)
      rig.report("aim-pause", { fromAtUs, toAtUs, ...kind });
    if (faultAt === undefined || attempt.aim === undefined || held === undefined) return;
    if (hasExpired === true) {
      rig.report("aim-missed", { atInjectUs: faultAt });
      return;
    }
    const { point } = attempt;
    if (point !== undefined) this.#hit.add(this.#keyOf(point));
    const blocksOf = { last: held.blocks, marked: held.markedBlocks, unknown: [] };
    const blocks = blocksOf[point?.ownFlush ?? "last"];
    rig.report("aimed", { atInjectUs: faultAt, ...attempt.aim, blocks, wallMs: held.wallMs });
  }

  #openPoints(): readonly CrashPoint[] {
    return this.#rehearsal?.points.filter((point) => !this.#hit.has(this.#keyOf(point))) ?? [];
  }

  /**
   * Identifies a point across rehearsals. In a write with more or fewer flushes, the same hold may
   * follow another commit.
   */
  #keyOf({ hold, flush, followsReply }: CrashPoint): string {
    return JSON.stringify([hold, flush, followsReply, flushesOf(this.#rehearsal?.points ?? [])]);
  }

  #isEachPointHit(): boolean {
    return (this.#rehearsal?.points.length ?? 0) > 0 && this.#openPoints().length === 0;
  }

  async #holdAlone(attempt: Attempt, stepNumber: number): Promise<boolean> {
    const { plan } = this.#run;
    if (!(await this.#pause(attempt))) return false;
    const random = forkRandom(plan.seed, `aim of step ${stepNumber}`);
    const aimsLeft = plan.steps
      .slice(stepNumber - 1)
      .filter((step) => isFaultStep(step) && step.isAimed === true).length;
    for (let writes = 0; writes < LONE_WRITES_MAX; writes += 1) {
      const points = this.#rehearsal?.points ?? [];
      const point = choosePoint(this.#openPoints(), aimsLeft, random);
      if (point === undefined && this.#rehearsal !== null) return false;
      const isLastTry = writes === LONE_WRITES_MAX - 1;
      const value = this.#loneStatus()?.nextValue ?? "";
      const outcome = await this.#writeAlone(attempt, point && isLastTry ? loosened(point) : point);
      if (outcome === "failed") return false;
      if (outcome === "ended" || point === undefined) continue;
      attempt.point = point;
      attempt.aim = { flush: point.flush, flushes: flushesOf(points), isAlone: true, value };
      return true;
    }
    return false;
  }

  /** Pauses the probe, and waits for the background work of its writes. */
  async #pause(attempt: Attempt): Promise<boolean> {
    const { injections, workload } = this.#run;
    const watch = await this.#watch(attempt, {});
    if (watch === null) return false;
    workload.lone?.("pause");
    await injections.waitFor(() => this.#loneStatus() !== undefined, deadlineOf(this.#run));
    const status = this.#loneStatus();
    if (status === undefined) return false;
    const { stoppedAt, pausedAt } = status;
    attempt.stoppedAt = stoppedAt;
    attempt.pausedAt = pausedAt;
    if (this.#idleGapUs !== null || this.#rehearsal?.hasBackgroundWork === false) return true;
    const isQuiet = await this.#awaitSilence(watch, { from: pausedAt });
    if (!isQuiet && this.#rehearsal === null)
      this.#idleGapUs = QUIET_WITHIN_US / watch.seen().flushes.length;
    return true;
  }

  /** A write whose flush does not come is the new rehearsal. */
  async #writeAlone(attempt: Attempt, point?: CrashPoint): Promise<"held" | "ended" | "failed"> {
    const { rig, injections, workload } = this.#run;
    const marker = this.#loneStatus()?.nextValue;
    const watch = await this.#watch(attempt, { marker, hold: point?.hold });
    if (watch === null) return "failed";
    const sentAt = rig.now();
    const isHeld = (): boolean => watch.seen().held !== undefined;
    const ending = (): LoneStatus["last"] => {
      const status = this.#loneStatus();
      return status?.nextValue === marker ? undefined : status?.last;
    };
    workload.lone?.("write");
    await injections.waitFor(() => isHeld() || ending() !== undefined, deadlineOf(this.#run));
    // The reply may still be on its way to the client.
    if (isHeld() && point?.followsReply === true)
      await injections.waitFor(() => ending() !== undefined, rig.now() + REPLY_WITHIN_US);
    if (isHeld()) return "held";
    const { endedAt: repliedAt = sentAt, isServed = false } = ending() ?? {};
    if (!isServed) {
      attempt.pauseEndsAt = sentAt;
      return "failed";
    }
    const idleGapUs = this.#idleGapUs;
    await this.#awaitSilence(watch, { from: repliedAt, onlyMarked: idleGapUs !== null });
    if (isHeld()) return "held";
    const { flushes } = watch.seen();
    this.#rehearsal = {
      points: crashPointsOf({ flushes, repliedAt, until: rig.now(), idleGapUs }),
      hasBackgroundWork: flushes.some(({ at }) => at > repliedAt),
      tookUs: repliedAt - sentAt,
    };
    return "ended";
  }

  /** Holds the next flush's request, so the guest has also sent the replies that precede it. */
  async #holdInCrowd(attempt: Attempt, stepNumber: number): Promise<boolean> {
    const { points = [], tookUs = 0 } = this.#rehearsal ?? {};
    const flushes = flushesOf(points);
    const flush = (this.#crowdAims % flushes) + 1;
    this.#crowdAims += 1;
    if (!(await awaitInstant(this.#run, stepNumber))) return false;
    const hold = { number: flush + 1, isBefore: true };
    const watch = await this.#watch(attempt, { hold });
    if (watch === null) return false;
    await this.#awaitSilence(watch, { from: watch.since + tookUs });
    attempt.aim = { flush, flushes, isAlone: false };
    return watch.seen().held !== undefined;
  }

  /** Null if the host cannot watch its guest, as at Level 3. */
  async #watch(attempt: Attempt, asked: FlushWatch): Promise<Watch | null> {
    const { rig } = this.#run;
    this.#attempt = attempt;
    attempt.watch = followFlushes(rig);
    const isWatching = await rig.watchFlushes?.(attempt.host, asked);
    return isWatching === true ? attempt.watch : null;
  }

  /** A hold ends the wait too. False if the flushes go on. */
  #awaitSilence(
    watch: Watch,
    { from, onlyMarked = false }: { readonly from: Micros; readonly onlyMarked?: boolean },
  ): Promise<boolean> {
    const { rig, injections } = this.#run;
    const isOver = (): boolean => {
      const { flushes, held } = watch.seen();
      const last = onlyMarked ? flushes.findLast(isMarked) : flushes.at(-1);
      return held !== undefined || rig.now() >= Math.max(from, last?.at ?? from) + QUIET_US;
    };
    return injections.waitFor(isOver, from + QUIET_WITHIN_US);
  }

  #loneStatus(): LoneStatus | undefined {
    return this.#run.workload.probeStatus?.()?.lone;
  }
}

/** For writes that keep taking other courses, the flush's number is enough. */
function loosened(point: CrashPoint): CrashPoint {
  const { hold } = point;
  return hold.number === undefined ? point : { ...point, hold: { ...hold, marked: undefined } };
}

function flushesOf(points: readonly CrashPoint[]): number {
  return points.at(-1)?.flush ?? 0;
}
