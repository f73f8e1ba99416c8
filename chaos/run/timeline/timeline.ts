/** Runs a plan's steps in order and heals each fault on schedule. */

import type { Micros } from "../../../harness/record/types.ts";
import type { Rig, SavedDisk, Workload } from "../../../harness/rig/rig.ts";
import { has, saveStores } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { onVm } from "../../../harness/systems/vm/vm-view.ts";
import type { ActiveFault, Proof } from "../../faults/fault.ts";
import { inject } from "../../faults/registry.ts";
import type { Plan } from "../../plan/plan.ts";
import { isFaultStep, nameOfStep, type PlanStep } from "../../plan/steps.ts";
import {
  costsCopy,
  EXCHANGE_WAIT_US,
  hasMet,
  isDuplex,
  isPageSole,
  SETTLED_US,
} from "../../random/atlas.ts";
import { commandHost } from "./operate.ts";
import { patienceUs } from "./spans.ts";
import { createCondition } from "./waits.ts";

const WRITE_DEADLINE_US = 2_000_000;
/** A random plan skips a step whose trigger does not occur within this time. */
const SWARM_WAIT_US = 2_000_000;

/** A step that was taken: a fault that was injected, or a command that was given. */
export interface InjectedFault {
  readonly step: PlanStep;
  readonly target: string;
  readonly at: Micros;
  /** Null until the fault is healed or the timeline ends. */
  readonly proof: Proof | null;
}

/** A fault that is still active when the user takes over. */
export interface OpenFault {
  readonly fault: string;
  readonly active: ActiveFault;
}

/** A step that waited in vain; neither it nor any later one was taken. */
export interface MissedStep {
  /** From 1. */
  readonly number: number;
  readonly step: PlanStep;
}

export interface Timeline {
  /**
   * Runs all steps and scheduled heals, and awaits the replies to commands. It injects nothing if
   * the cluster is not in the planned state when the first step is due.
   */
  run(workload: Workload, isAsPlanned: () => boolean): Promise<void>;
  /** Heals whatever is not healed. Safe at any time and any number of times. */
  healAll(): Promise<void>;
  injected(): readonly InjectedFault[];
  /** Unhealed faults, and hosts that stay dead after healing. */
  open(): readonly OpenFault[];
  missed(): MissedStep | null;
}

interface Due {
  readonly at: Micros;
  readonly act: () => Promise<void>;
}

interface Active extends InjectedFault {
  /** The step number, from 1. */
  readonly number: number;
  readonly fault: ActiveFault;
  /** Scheduled heals, in order. */
  due: Due[];
  proof: Proof | null;
  isHealed: boolean;
}

export type TimelinePlan = Pick<Plan, "steps" | "topology" | "deadlineMs" | "swarm">;

export function createTimeline(
  rig: Rig,
  plan: TimelinePlan,
  onProgress: (line: string) => void,
): Timeline {
  return new Steps(rig, plan, onProgress);
}

class Steps implements Timeline {
  readonly #rig: Rig;
  readonly #plan: TimelinePlan;
  readonly #onProgress: (line: string) => void;
  readonly #active: Active[] = [];
  /** Disk snapshots by the number of the step they precede; 0 is the baseline. */
  readonly #images = new Map<number, readonly SavedDisk[]>();
  #missed: MissedStep | null = null;

  constructor(rig: Rig, plan: TimelinePlan, onProgress: (line: string) => void) {
    this.#rig = rig;
    this.#plan = plan;
    this.#onProgress = onProgress;
  }

  async run(workload: Workload, isAsPlanned: () => boolean): Promise<void> {
    const start = this.#rig.now();
    await this.#saveImages(0);
    for (const [index, step] of this.#plan.steps.entries()) {
      const number = index + 1;
      if (!(await this.#reach(step, start))) {
        if (this.#passOver(step, number, "its trigger did not occur")) continue;
        this.#missed = { number, step };
        const after = step.when?.after ?? null;
        this.#rig.report("not-reached", { step: number, name: nameOfStep(step), after });
        break;
      }
      if (isFaultStep(step) && step.intoWriteUs !== null) {
        await this.#intoWrite(step.intoWriteUs, workload);
      }
      if (index === 0 && !isAsPlanned()) return;
      await this.#saveImages(number);
      if (this.#plan.swarm && costsCopy(step)) await this.#exchangeAlone(step, number);
      else await this.#take(step, number);
    }
    await this.#untilHealed();
    // A random step is not required to take effect.
    if (this.#plan.swarm) return;
    const isSettled = (): boolean => this.#active.every(({ fault }) => fault.isSettled?.() ?? true);
    await this.#advance(isSettled, this.#rig.now() + this.#patienceUs());
  }

  /** Every heal that has an instant of its own. */
  async #untilHealed(): Promise<void> {
    const isWhole = (): boolean => this.#active.every(({ due }) => due.length === 0);
    while (!isWhole()) await this.#advance(isWhole, this.#nextDue() ?? this.#rig.now());
  }

  /** How long anything is waited for. Unit: microseconds. */
  #patienceUs(): Micros {
    return this.#plan.swarm ? SWARM_WAIT_US : patienceUs(this.#plan);
  }

  /** False: the plan is no random one, and needs all its steps. */
  #passOver(step: PlanStep, number: number, why: string): boolean {
    if (!this.#plan.swarm) return false;
    this.#rig.report("passed-over", { step: number, name: nameOfStep(step), why });
    return true;
  }

  /** Waits for stable duplex. During a change of rights, a host may have given up its own. */
  async #isSettled(deadline: Micros): Promise<boolean> {
    const rig = this.#rig;
    while (await this.#advance(() => isDuplex(rig), deadline)) {
      if (!(await this.#advance(() => !isDuplex(rig), rig.now() + SETTLED_US))) return true;
    }
    return false;
  }

  /**
   * Destroys a copy only while the other is good, and lets the hosts reconnect before the next
   * fault.
   */
  async #exchangeAlone(step: PlanStep, number: number): Promise<void> {
    const rig = this.#rig;
    await this.healAll();
    if (!(await this.#isSettled(rig.now() + EXCHANGE_WAIT_US))) {
      this.#passOver(step, number, "it would destroy the last good copy");
      return;
    }
    await this.#take(step, number);
    await this.#untilHealed();
    const host = this.#active.at(-1)?.target ?? "";
    await this.#advance(() => hasMet(rig, host), rig.now() + EXCHANGE_WAIT_US);
  }

  async healAll(): Promise<void> {
    for (const entry of this.#active) await this.#heal(entry);
  }

  injected(): readonly InjectedFault[] {
    return this.#active;
  }

  open(): readonly OpenFault[] {
    const open = this.#active.filter(({ step, target, isHealed }) => {
      if (!isFaultStep(step)) return false;
      return !isHealed || (step.fault === "kill-host" && !this.#rig.alive(target));
    });
    return open.map(({ step, fault }) => ({ fault: nameOfStep(step), active: fault }));
  }

  missed(): MissedStep | null {
    return this.#missed;
  }

  async #take(step: PlanStep, number: number): Promise<void> {
    const rig = this.#rig;
    let fault: ActiveFault;
    try {
      fault = await this.#begin(step);
    } catch (error: unknown) {
      const isNothing = error instanceof HarnessError && error.code === "BAD_SCENARIO";
      if (isNothing && this.#passOver(step, number, error.message)) return;
      throw error;
    }
    const { target, at, parts = [], healAfterMs = null } = fault;
    const entry: Active = {
      step,
      number,
      target,
      at,
      fault,
      due: [],
      proof: null,
      isHealed: false,
    };
    const lastMs = healAfterMs ?? (isFaultStep(step) ? step.forMs : null);
    entry.due = parts.map((part) => ({ at: at + part.afterMs * 1_000, act: () => part.heal() }));
    if (lastMs !== null) {
      entry.due.push({ at: at + lastMs * 1_000, act: () => this.#heal(entry) });
    }
    this.#active.push(entry);
    const named = { fault: nameOfStep(step), target, step: number };
    rig.report("fault", { ...named, state: "injected", atInjectUs: at });
    this.#onProgress(
      `${nameOfStep(step)} of ${step.vm === undefined ? "" : `${step.vm} on `}${target}`,
    );
  }

  #begin(step: PlanStep): Promise<ActiveFault> {
    const rig = this.#rig;
    if (!isFaultStep(step)) {
      const keep = step.keep === undefined ? {} : { keep: this.#resolve(step.keep) };
      return commandHost({ ...step, ...keep, on: this.#resolve(step.on) }, rig);
    }
    const when = "image" in step && step.image !== "calm" ? step.image : 0;
    const context = { images: this.#images.get(when) ?? [] };
    return step.fault === "cut-power"
      ? inject(step, rig, context)
      : inject({ ...step, on: this.#resolve(step.on) }, rig, context);
  }

  /** `same` and `other` refer to the last host hit. The rig resolves all other targets. */
  #resolve(on: string): string {
    if (on !== "same" && on !== "other") return on;
    const { hosts } = this.#rig.topology;
    const last = this.#active.findLast(({ target }) => hosts.includes(target))?.target;
    if (last === undefined) return on;
    return on === "same" ? last : (hosts.find((host) => host !== last) ?? on);
  }

  async #saveImages(number: number): Promise<void> {
    const wanted = this.#plan.steps.flatMap((step) =>
      "image" in step && (step.image === "calm" ? 0 : step.image) === number ? [step.fault] : [],
    );
    if (wanted.length === 0 || !has(this.#rig, "disks")) return;
    const images = [...(await saveStores(this.#rig))];
    for (const host of wanted.includes("old-disk") ? this.#rig.topology.hosts : []) {
      // Restoring a standalone host's snapshot would need an operator's decision.
      if (this.#plan.swarm && isPageSole(this.#rig, host)) continue;
      images.push(await this.#rig.saveDisk(host));
    }
    this.#images.set(number, images);
  }

  async #heal(entry: Active): Promise<void> {
    if (entry.isHealed) return;
    entry.isHealed = true;
    entry.due = [];
    const proof = entry.fault.proof();
    entry.proof = proof;
    const { target, at, step, number } = entry;
    const named = { fault: nameOfStep(step), target, step: number, atInjectUs: at };
    this.#rig.report("proof", { ...named, hasBitten: proof.hasBitten, why: proof.why });
    await entry.fault.heal();
    this.#rig.report("fault", { ...named, state: "healed" });
  }

  #nextDue(): Micros | null {
    const instants = this.#active.flatMap(({ due }) => due.map(({ at }) => at));
    return instants.length === 0 ? null : Math.min(...instants);
  }

  /** Waits for the condition and runs heals as they fall due. False if the deadline came first. */
  async #advance(condition: () => boolean, deadline: Micros): Promise<boolean> {
    const rig = this.#rig;
    for (;;) {
      const first = this.#nextDue() ?? Number.POSITIVE_INFINITY;
      const until = Math.min(deadline, first);
      if (await rig.waitFor(condition, until)) return true;
      // Simulated time stops at an invariant violation.
      if (rig.now() < until) {
        for (const entry of this.#active) entry.due = [];
        return false;
      }
      for (const entry of this.#active) {
        const next = entry.due[0];
        if (next === undefined || next.at > rig.now()) continue;
        entry.due = entry.due.slice(1);
        await next.act();
      }
      if (deadline < first) return false;
      if (deadline === first) return condition();
    }
  }

  /** False when what the step waits for did not come within the plan's deadline. */
  async #reach(step: PlanStep, start: Micros): Promise<boolean> {
    const { atMs, when } = step;
    if (atMs !== null) await this.#advance(() => false, start + atMs * 1_000);
    if (when === null) return true;
    const active = this.#active;
    const condition = createCondition(when, {
      rig: onVm(this.#rig, step.vm),
      topology: this.#plan.topology,
      since: active.at(-1)?.at ?? start,
      stepBefore: active.length,
      isInjected: (number) => number <= active.length,
      isHealed: (number) => active[number - 1]?.isHealed ?? false,
    });
    const deadline = this.#rig.now() + this.#patienceUs();
    if (!(await this.#advance(condition, deadline))) return false;
    if (when.plusMs > 0) await this.#advance(() => false, this.#rig.now() + when.plusMs * 1_000);
    return true;
  }

  /**
   * Waits for a write to start, then for an offset into it. If the write ends first, the offset is
   * halved for the next one.
   */
  async #intoWrite(intoUs: Micros, workload: Workload): Promise<void> {
    const deadline = this.#rig.now() + WRITE_DEADLINE_US;
    const isUnderWay = (): boolean => workload.inFlightWrites() > 0;
    for (let wait = intoUs; this.#rig.now() < deadline; wait = Math.floor(wait / 2)) {
      if (!(await this.#advance(isUnderWay, deadline))) return;
      if (wait > 0) await this.#advance(() => false, this.#rig.now() + wait);
      if (isUnderWay()) return;
    }
  }
}
