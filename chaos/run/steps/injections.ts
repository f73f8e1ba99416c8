/**
 * Injects and heals the faults and operator commands of one cluster. Before each heal it records a
 * proof: evidence of whether the fault took effect (`hasBitten`). Scenarios, suites, sweeps and
 * live clusters all use this class, and nothing else records those events. It acts through the rig,
 * the harness's handle on the cluster.
 */
import { isSimulated, usesServices } from "../../../harness/record/beds.ts";
import type { InjectionFields } from "../../../harness/record/event-fields.ts";
import type { Micros } from "../../../harness/record/types.ts";
import type { Rig, SavedDisk } from "../../../harness/rig/rig.ts";
import { forkRandom } from "../../../harness/workload/random/forked-random.ts";
import type { ActiveFault, Proof } from "../../faults/fault.ts";
import { isRandomRun } from "../../faults/overlaps.ts";
import { type AnyFault, FAULTS, faultOf, inject } from "../../faults/registry.ts";
import { isFaultStep, nameOfStep, type PlanStep } from "../../plan/steps.ts";
import { commandHost } from "./operate.ts";
import { Replacements } from "./replacements.ts";

/** How long after its injection a link fault may wait for a probe to confirm its effect. */
const PROBED_WITHIN_US = 500_000;
/**
 * The same wait for a user's containers, counted from when the heal is due. There, setting a fault
 * can take seconds on a busy machine, and the probe repeats.
 */
const HOLDERS_PROBE_US = 5_000_000;

/** A step that was taken: a fault that was injected, or a command that was sent. */
export interface InjectedFault {
  readonly step: PlanStep;
  readonly target: string;
  readonly at: Micros;
  /** Null until the fault is healed. */
  readonly proof: Proof | null;
}

export interface Injection extends InjectedFault {
  /** The step number, from 1. */
  readonly number: number;
  readonly active: ActiveFault;
  readonly isHealed: boolean;
}

export interface InjectOptions {
  /** Default: one more than the steps so far. */
  readonly number?: number;
  /** Snapshots for the faults that restore one. */
  readonly images?: readonly SavedDisk[];
  /** False schedules no heal, whatever the step's durations are. Default true. */
  readonly isTimed?: boolean;
  /** Decides the fault's random choices. */
  readonly seed?: number | undefined;
  /** When the plan wanted the step. Default: now. */
  readonly plannedAt?: Micros | undefined;
}

interface Entry extends Injection {
  /** Scheduled heals, in order. */
  due: { readonly at: Micros; readonly act: () => Promise<void> }[];
  /** How much later than planned its times began. */
  lateUs: Micros;
  proof: Proof | null;
  isHealed: boolean;
}

/** Calls must not overlap: await each before making the next. */
export class Injections {
  /** The faults that this cluster knows. */
  readonly faults: readonly AnyFault[];
  readonly #rig: Rig;
  readonly #replacements = new Replacements();
  #entries: Entry[] = [];
  #count = 0;

  constructor(rig: Rig, { faults = FAULTS } = {}) {
    this.faults = faults;
    this.#rig = rig;
  }

  get all(): readonly Injection[] {
    return this.#entries;
  }

  /** Unhealed faults, and those whose process stays down after the heal. */
  open(): readonly Injection[] {
    return this.#entries.filter(({ step, active, isHealed }) => {
      const isDown = active.leavesDown !== undefined && !this.#rig.alive(active.leavesDown);
      return isFaultStep(step) && (!isHealed || isDown);
    });
  }

  /** @throws HarnessError BAD_SCENARIO for a target that does not exist */
  async inject(step: PlanStep, options: InjectOptions = {}): Promise<Injection> {
    const { number, images = [], isTimed = true, seed = 1, plannedAt } = options;
    // Seed by kind of step, so that shrinking a plan can remove other kinds without changing this.
    const before = this.#entries.filter(
      (entry) => nameOfStep(entry.step) === nameOfStep(step),
    ).length;
    const random = forkRandom(seed, `${nameOfStep(step)} ${before}`);
    const noteReplaced = this.#watchBeyond(plannedAt ?? this.#rig.now());
    const active = isFaultStep(step)
      ? await inject(step, this.#rig, { images, random }, this.faults)
      : await commandHost(step, this.#rig);
    const entry = this.#add(step, active, number);
    noteReplaced(entry, this.#rig.now());
    entry.lateUs = plannedAt === undefined ? 0 : (active.timedFrom ?? active.at) - plannedAt;
    if (isTimed) entry.due = this.#scheduleOf(entry);
    this.#rig.report("fault", { ...fieldsOf(entry), state: "injected" });
    return entry;
  }

  /** Takes over a fault that an earlier run on this cluster left open. */
  adopt({ step, active }: Injection): void {
    this.#add(step, active);
  }

  /** The evidence of a fault's effect: so far, or at its heal. */
  proofOf(injection: Injection): Proof {
    return injection.proof ?? this.#replacements.proofOf(injection);
  }

  /** Records the proof, then heals. A killed host restarts. Idempotent. */
  async heal(injection: Injection): Promise<void> {
    const noteReplaced = this.#watchBeyond(this.#rig.now());
    await this.#heal(injection);
    noteReplaced(injection, this.#rig.now());
  }

  /** Heals, and restarts a process that the fault has left down even if it was healed before. */
  async restore(injection: Injection): Promise<void> {
    await this.heal(injection);
    const { leavesDown } = injection.active;
    if (leavesDown !== undefined && !this.#rig.alive(leavesDown)) await this.#rig.start(leavesDown);
  }

  async #heal(injection: Injection, { restartsKilled = true } = {}): Promise<void> {
    const entry = this.#entries.find((one) => one === injection);
    if (entry === undefined || entry.isHealed) return;
    entry.isHealed = true;
    entry.due = [];
    entry.proof = this.proofOf(entry);
    const { hasBitten, why, replacedBy } = entry.proof;
    const replaced = replacedBy === undefined ? {} : { replacedBy };
    this.#rig.report("proof", { ...fieldsOf(entry), hasBitten, why, ...replaced });
    await entry.active.heal();
    if (restartsKilled) await entry.active.restart?.();
    this.#rig.report("fault", { ...fieldsOf(entry), state: "healed" });
  }

  /** Forgets the healed faults before the `recent` last steps. Their numbers are not used again. */
  forgetHealed(recent: number): void {
    const cut = this.#entries.length - recent;
    this.#entries = this.#entries.filter(({ isHealed }, index) => !isHealed || index >= cut);
  }

  /** Ends the faults that are left. A killed host stays down, unless its restart was scheduled. */
  async healAll(): Promise<void> {
    for (const entry of this.#entries)
      await this.#heal(entry, { restartsKilled: entry.due.length > 0 });
  }

  /** When the next scheduled heal is due; null if there is none. */
  nextDue(): Micros | null {
    const instants = this.#entries.flatMap(({ due }) => due[0]?.at ?? []);
    return instants.length === 0 ? null : Math.min(...instants);
  }

  /** Runs each fault's next scheduled heal, if it is due. */
  async healDue(): Promise<void> {
    for (const entry of this.#entries) {
      const next = entry.due[0];
      if (next === undefined || next.at > this.#rig.now()) continue;
      entry.due = entry.due.slice(1);
      const noteReplaced = this.#watchBeyond(next.at - entry.lateUs);
      await next.act();
      noteReplaced(entry, this.#rig.now());
    }
  }

  /** Waits for the condition and runs heals as they fall due. False if the deadline came first. */
  async waitFor(condition: () => boolean, deadline: Micros): Promise<boolean> {
    const rig = this.#rig;
    for (;;) {
      const first = this.nextDue() ?? Number.POSITIVE_INFINITY;
      const until = Math.min(deadline, first);
      if (await rig.waitFor(condition, until)) return true;
      // Simulated time stops at an invariant violation.
      if (rig.now() < until) {
        for (const entry of this.#entries) entry.due = [];
        return false;
      }
      await this.healDue();
      if (deadline < first) return false;
      if (deadline === first) return condition();
    }
  }

  async until(at: Micros): Promise<void> {
    await this.waitFor(() => false, at);
  }

  /**
   * Waits for this time of a plan. A fault that began late also ends late, and a step that is
   * planned after its end must not replace it.
   */
  async untilPlanned(at: Micros): Promise<void> {
    await this.until(at);
    const ends = this.#replaceable()
      .filter((entry) => plannedEndOf(entry) <= at)
      .map(({ due }) => due.at(-1)?.at ?? at);
    if (ends.length > 0) await this.until(Math.max(...ends));
  }

  /** Waits until every scheduled heal has run. */
  async untilHealed(): Promise<void> {
    for (let due = this.nextDue(); due !== null; due = this.nextDue()) {
      await this.until(due);
    }
  }

  /** Outside the simulator, a short link fault lasts until a probe has confirmed its effect. */
  async #healWhenProven(entry: Entry): Promise<void> {
    const { step, active, at } = entry;
    const fields = faultOf(nameOfStep(step))?.fields ?? {};
    const isOnLinks = "cut" in fields || "channels" in fields;
    const rig = this.#rig;
    const deadline = usesServices(rig.bed) ? rig.now() + HOLDERS_PROBE_US : at + PROBED_WITHIN_US;
    if (isOnLinks && !isSimulated(rig.bed))
      await rig.waitFor(() => active.proof().hasBitten, deadline);
    await this.#heal(entry);
  }

  #replaceable(): readonly Entry[] {
    if (isRandomRun(this.#rig)) return [];
    return this.#entries.filter(({ isHealed, active }) => !isHealed && "isReplaced" in active);
  }

  /** Faults that are planned to end together do not replace each other, whichever heals first. */
  #watchBeyond(plannedAt: Micros): ReturnType<Replacements["watch"]> {
    const lasting = this.#replaceable().filter((entry) => plannedEndOf(entry) > plannedAt);
    return this.#replacements.watch(lasting);
  }

  #add(step: PlanStep, active: ActiveFault, number = this.#count + 1): Entry {
    this.#count += 1;
    const { target, at } = active;
    const open = { due: [], lateUs: 0, proof: null, isHealed: false };
    const entry = { step, number, target, at, active, ...open };
    this.#entries.push(entry);
    return entry;
  }

  #scheduleOf(entry: Entry): Entry["due"] {
    const { step, at, active } = entry;
    const lastMs = active.healAfterMs ?? (isFaultStep(step) ? step.forMs : null);
    const last =
      lastMs === null ? [] : [{ afterMs: lastMs, heal: () => this.#healWhenProven(entry) }];
    return [...(active.parts ?? []), ...last].map((part) => ({
      at: (active.timedFrom ?? at) + part.afterMs * 1_000,
      act: () => part.heal(),
    }));
  }
}

function plannedEndOf({ due, lateUs }: Entry): Micros {
  return (due.at(-1)?.at ?? Number.POSITIVE_INFINITY) - lateUs;
}

function fieldsOf({ step, target, number, at }: Injection): InjectionFields {
  return { fault: nameOfStep(step), target, step: number, atInjectUs: at };
}
