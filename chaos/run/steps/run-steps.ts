/**
 * Executes a plan's steps (faults and operator commands) in order, each when its time or trigger
 * comes. `takeSteps` acts through the rig, the harness's handle on the cluster.
 *
 * A random plan (`swarm`) skips a step that cannot run. Its steps may form rounds, each of which
 * starts with the trigger `recovered`. So does each further failover of a series (series.ts).
 */
import type { Micros } from "../../../harness/record/types.ts";
import {
  has,
  type Rig,
  type SavedDisk,
  saveStores,
  type Workload,
} from "../../../harness/rig/rig.ts";
import type { MirrorStates } from "../../../harness/rig/states.ts";
import { HarnessError, messageOf } from "../../../harness/support/errors.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { onVm } from "../../../harness/vm/vm-view.ts";
import { markRandomRun } from "../../faults/overlaps.ts";
import { damagesData, faultOf } from "../../faults/registry.ts";
import type { Plan } from "../../plan/plan.ts";
import { isFaultStep, isRequired, nameOfStep, type PlanStep } from "../../plan/steps.ts";
import { Aimer } from "./aim/aim.ts";
import { settleGuest } from "./guest-up.ts";
import type { Injection, Injections } from "./injections.ts";
import { downSiteOf } from "./operate.ts";
import type { Search } from "./search.ts";
import { awaitInstant, awaitRepair, type SeriesRun } from "./series.ts";
import { patienceUs } from "./spans.ts";
import { createCondition } from "./waits.ts";

const WRITE_DEADLINE_US = 2_000_000;
/** A random plan skips a step whose trigger does not occur within this time. */
const SWARM_WAIT_US = 2_000_000;
/** A random plan skips a step that destroys a disk copy unless the mirror syncs in this time. */
const IN_SYNC_WITHIN_US = 10_000_000;
const IN_SYNC_FOR_US = 1_000_000;

/** A step whose trigger did not occur. Neither it nor any later step was taken. */
export interface MissedStep {
  /** From 1. */
  readonly number: number;
  readonly step: PlanStep;
}

export interface TimelineRun {
  readonly rig: Rig;
  readonly plan: Plan;
  readonly injections: Injections;
  readonly onProgress: (line: string, isLongWait?: boolean) => void;
}

/**
 * Takes no step if the cluster is not redundant when the first is due.
 * @param search is asked before each round, and may end the plan there
 */
export function takeSteps(
  run: TimelineRun,
  workload: Workload,
  search?: Pick<Search, "beforeRound">,
): Promise<void> {
  return new Timeline(run, workload).run(workload, search);
}

class Timeline {
  readonly #rig: Rig;
  readonly #plan: TimelineRun["plan"];
  readonly #injections: Injections;
  readonly #onProgress: TimelineRun["onProgress"];
  /** Null unless the plan is a series of failovers. */
  readonly #series: SeriesRun | null;
  readonly #aimer: Aimer | null;
  /** Guards the last good copy in a random plan, except from a step outside the budget. */
  readonly #mirror: MirrorStates | undefined;
  /** Disk snapshots by the number of the step they precede; 0 is the baseline. */
  readonly #images = new Map<number, readonly SavedDisk[]>();

  constructor({ rig, plan, injections, onProgress }: TimelineRun, workload: Workload) {
    this.#rig = rig;
    this.#plan = plan;
    this.#injections = injections;
    this.#onProgress = onProgress;
    this.#series = plan.failovers === undefined ? null : { rig, plan, injections, workload };
    this.#aimer = this.#series && new Aimer(this.#series);
    this.#mirror = plan.swarm ? systemOf(plan.topology).vms?.states?.mirror : undefined;
    if (plan.swarm) markRandomRun(rig);
  }

  async run(workload: Workload, search?: Pick<Search, "beforeRound">): Promise<void> {
    const start = this.#rig.now();
    await this.#saveImages(0);
    for (const [index, step] of this.#plan.steps.entries()) {
      const number = index + 1;
      let isReached = (await this.#reach(step, start)) && (await this.#awaitSite(step));
      if (isReached && search !== undefined && step.when?.after === "recovered") {
        const whyOver = await search.beforeRound();
        if (whyOver !== null) return this.#skipFrom(index, whyOver);
        // The check took time, and a round must start on a recovered system.
        const when = { ...step.when, plusMs: 0 };
        isReached = await this.#reach({ ...step, when, waitBeforeMs: 0 }, start);
      }
      if (isReached && this.#rig.real !== undefined)
        await this.#prepareGuest(step, index, workload);
      const isAimed = isReached && (await this.#aimer?.hold(step, number)) === true;
      if (isReached && !isAimed && this.#series !== null && isFaultStep(step))
        isReached = await this.#reachAtRandom(this.#series, step, number);
      if (!isReached) {
        const after = step.when?.after ?? null;
        // A system that does not recover fails a random plan too.
        const why = "its trigger did not occur";
        if (after !== "recovered" && this.#skip(step, number, why)) continue;
        const exited = after === "recovered" ? this.#lostNode() : undefined;
        const missed = { step: number, name: nameOfStep(step), after };
        this.#rig.report("not-reached", exited === undefined ? missed : { ...missed, exited });
        return;
      }
      if (!isAimed && isFaultStep(step) && step.intoWriteUs !== null) {
        await this.#intoWrite(step.intoWriteUs, workload);
      }
      if (index === 0 && !this.#rig.isRedundant()) return this.#series?.workload.crowd?.(false);
      if (this.#isMovedAlready(step, number)) continue;
      await this.#saveImages(number);
      const isOutside = isFaultStep(step) && step.budget === "outside";
      if (this.#mirror !== undefined && damagesData(nameOfStep(step)) && !isOutside)
        await this.#destroyCopy(step, number, this.#mirror);
      else
        await this.#take(step, number, step.atMs === null ? undefined : start + step.atMs * 1_000);
    }
    await this.#wait(this.#plan.waitAfterMs);
  }

  /** A step at a set time or in the middle of a recovery must not wait for a native guest. */
  async #prepareGuest({ when }: PlanStep, index: number, workload: Workload): Promise<void> {
    const isRecovered = when !== null && isRequired(when) && when.after !== "service";
    const isFirst = index === 0 && (when === null || when.after === "calm" || isRecovered);
    if (!isFirst && !isRecovered) return;
    const rig = this.#rig;
    const run = {
      rig,
      plan: this.#plan,
      injections: this.#injections,
      onProgress: this.#onProgress,
    };
    // In a series, the crowd puts writes at risk.
    const loadMs = this.#series === null ? this.#plan.workload.spec.calmMs : 0;
    if (!isFirst) await settleGuest(run, workload, loadMs);
    await rig.guestCache?.watchFiles();
  }

  /**
   * A scenario's promotion waits for a site that is restarting, and a planned one also for the move
   * before it. False if that takes too long.
   */
  async #awaitSite(step: PlanStep): Promise<boolean> {
    if (this.#plan.swarm || isFaultStep(step) || !step.operator.startsWith("dr-")) return true;
    const isMoving = ({ step, active }: Injection): boolean =>
      !isFaultStep(step) && active.proof().isInProgress === true;
    const isReady = (): boolean =>
      downSiteOf(step.operator, this.#rig) === null &&
      (step.force === true || !this.#injections.all.some(isMoving));
    return isReady() || this.#injections.waitFor(isReady, this.#rig.now() + this.#patienceUs());
  }

  /** A series moves a VM back to its host only if the last fault has left it on the other. */
  #isMovedAlready(step: PlanStep, number: number): boolean {
    if (this.#series === null || isFaultStep(step)) return false;
    if (onVm(this.#rig, step.vm).resolve("active") === step.on) return false;
    const why = "the VM is on its own host";
    this.#rig.report("passed-over", { step: number, name: nameOfStep(step), why });
    return true;
  }

  async #wait(ms = 0): Promise<void> {
    if (ms > 0) await this.#injections.until(this.#rig.now() + ms * 1_000);
  }

  #skipFrom(index: number, why: string): void {
    for (const [later, step] of this.#plan.steps.slice(index).entries())
      this.#skip(step, index + later + 1, why);
  }

  /** Timeout for a step's trigger. Unit: microseconds. */
  #patienceUs(): Micros {
    return this.#plan.swarm ? SWARM_WAIT_US : patienceUs(this.#plan);
  }

  /** Skips a step of a random plan. False for any other plan, which needs all its steps. */
  #skip(step: PlanStep, number: number, why: string): boolean {
    if (!this.#plan.swarm) return false;
    this.#rig.report("passed-over", { step: number, name: nameOfStep(step), why });
    return true;
  }

  /** Waits until the condition has held for `spanUs`. False if it did not start by the deadline. */
  async #holds(condition: () => boolean, spanUs: Micros, deadline: Micros): Promise<boolean> {
    while (await this.#injections.waitFor(condition, deadline)) {
      if (!(await this.#injections.waitFor(() => !condition(), this.#rig.now() + spanUs)))
        return true;
    }
    return false;
  }

  /**
   * Destroys a copy only while the other is good, and lets the hosts reconnect before the next
   * fault.
   */
  async #destroyCopy(step: PlanStep, number: number, mirror: MirrorStates): Promise<void> {
    const rig = this.#rig;
    await this.#injections.healAll();
    // Sync must last: while the hosts renegotiate which may serve alone, one may have yielded.
    const isInSync = (): boolean => mirror.isInSync(rig);
    if (!(await this.#holds(isInSync, IN_SYNC_FOR_US, rig.now() + IN_SYNC_WITHIN_US))) {
      this.#skip(step, number, "it would destroy the last good copy");
      return;
    }
    await this.#take(step, number);
    await this.#injections.untilHealed();
    const host = this.#injections.all.at(-1)?.target ?? "";
    const hasRejoined = (): boolean => mirror.hasRejoined(rig, host);
    await this.#injections.waitFor(hasRejoined, rig.now() + IN_SYNC_WITHIN_US);
  }

  async #take(step: PlanStep, number: number, plannedAt?: Micros): Promise<void> {
    const image = "image" in step && step.image !== "calm" ? step.image : 0;
    const images = this.#images.get(image) ?? [];
    let taken: Injection;
    try {
      const options = { number, images, seed: this.#plan.seed, plannedAt };
      taken = await this.#injections.inject(this.#withTargets(step), options);
    } catch (error: unknown) {
      this.#aimer?.finish();
      const hasNoTarget = error instanceof HarnessError && error.code === "BAD_SCENARIO";
      const why = messageOf(error).replace(`${nameOfStep(step)}: `, "");
      if (hasNoTarget && this.#skip(step, number, why)) return;
      throw error;
    }
    this.#aimer?.finish(taken.at);
    const vm = step.vm === undefined ? "" : `${step.vm} on `;
    const line = `${nameOfStep(step)} of ${vm}${taken.target}`;
    if (this.#series === null || !isFaultStep(step)) return this.#onProgress(line);
    this.#series.workload.crowd?.(false);
    const nth = this.#injections.all.filter((one) => isFaultStep(one.step)).length;
    const count = this.#plan.steps.filter(isFaultStep).length;
    this.#onProgress(`failover ${nth} of ${count}: ${line}`, true);
  }

  #withTargets(step: PlanStep): PlanStep {
    const on = "on" in step && step.on !== undefined ? { on: this.#resolve(step.on) } : {};
    const keep =
      isFaultStep(step) || step.keep === undefined ? {} : { keep: this.#resolve(step.keep) };
    return { ...step, ...on, ...keep } as PlanStep;
  }

  /** `same` and `other` refer to the last host hit. The rig resolves all other targets. */
  #resolve(on: string): string {
    if (on !== "same" && on !== "other") return on;
    const { hosts } = this.#rig.topology;
    const hit = this.#injections.all.map(({ active }) => active.host ?? active.target);
    const last = hit.findLast((name) => hosts.includes(name));
    if (last === undefined) return on;
    return on === "same" ? last : (hosts.find((host) => host !== last) ?? on);
  }

  async #saveImages(number: number): Promise<void> {
    const wanted = this.#plan.steps.flatMap((step) =>
      "image" in step && (step.image === "calm" ? 0 : step.image) === number
        ? [faultOf(step.fault)?.snapshot]
        : [],
    );
    if (wanted.length === 0 || !has(this.#rig, "disks")) return;
    const images = [...(await saveStores(this.#rig))];
    for (const host of wanted.includes("disk") ? this.#rig.topology.hosts : []) {
      // Restoring a standalone host's snapshot would need an operator's decision.
      if (this.#mirror?.isStandalone(this.#rig, host) === true) continue;
      images.push(await this.#rig.saveDisk(host));
    }
    this.#images.set(number, images);
  }

  /** False if the step's trigger did not occur within the plan's deadline. */
  async #reach(step: PlanStep, start: Micros): Promise<boolean> {
    const { atMs, when } = step;
    await this.#wait(step.waitBeforeMs);
    if (atMs !== null) await this.#injections.untilPlanned(start + atMs * 1_000);
    if (when === null) return true;
    if (when.after === "recovered" && this.#series !== null) {
      if (this.#plan.workload.spec.warmsEmulator === true)
        this.#onProgress("waiting until the pair is redundant and the service is steady");
      const isRepaired = await awaitRepair(this.#series);
      // A flush decides the instant of an aimed fault.
      if (isRepaired && !isAimedFault(step)) await this.#wait(when.plusMs);
      return isRepaired;
    }
    if (when.after === "recovered") await this.#injections.untilHealed();
    const taken = this.#injections.all;
    const over = new AbortController();
    const condition = createCondition(when, {
      signal: over.signal,
      rig: onVm(this.#rig, step.vm),
      topology: this.#plan.topology,
      since: taken.at(-1)?.at ?? start,
      taken,
    });
    const { withinMs } = when;
    const usualUs = when.after === "recovered" ? patienceUs(this.#plan) : this.#patienceUs();
    const deadline = this.#rig.now() + (withinMs === undefined ? usualUs : withinMs * 1_000);
    if (when.after === "recovered") {
      const isOver = (): boolean => condition() || this.#lostNode() !== undefined;
      const hasHeld = await this.#holds(isOver, when.plusMs * 1_000, deadline);
      return (hasHeld && this.#lostNode() === undefined) || withinMs !== undefined;
    }
    const hasOccurred = await this.#injections
      .waitFor(condition, deadline)
      .finally(() => over.abort());
    if (hasOccurred) await this.#wait(when.plusMs);
    return hasOccurred || withinMs !== undefined;
  }

  /** A fault that could not be aimed has its random pause now. */
  async #reachAtRandom(series: SeriesRun, step: PlanStep, number: number): Promise<boolean> {
    if (isAimedFault(step)) await this.#wait(step.when?.plusMs);
    return awaitInstant(series, number);
  }

  /** Nothing restarts an adapter's node that has exited by itself, so waiting for it is futile. */
  #lostNode(): string | undefined {
    const rig = this.#rig;
    if (rig.node === undefined) return undefined;
    return rig.exits().find(({ expected, process }) => !expected && !rig.alive(process))?.process;
  }

  /**
   * Waits for a write to start, then for an offset into it. If the write ends first, the offset is
   * halved for the next one.
   */
  async #intoWrite(intoUs: Micros, workload: Workload): Promise<void> {
    const deadline = this.#rig.now() + WRITE_DEADLINE_US;
    const isUnderWay = (): boolean => workload.inFlightWrites() > 0;
    for (let wait = intoUs; this.#rig.now() < deadline; wait = Math.floor(wait / 2)) {
      if (!(await this.#injections.waitFor(isUnderWay, deadline))) return;
      if (wait > 0) await this.#injections.until(this.#rig.now() + wait);
      if (isUnderWay()) return;
    }
  }
}

function isAimedFault(step: PlanStep): boolean {
  return isFaultStep(step) && step.isAimed === true;
}
