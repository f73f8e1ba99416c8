/**
 * The contract of a fault: its fields and flags, its target, what it impairs, and an injection with
 * a heal and a proof of effect. Define one with `defineFault` and list it in registry.ts.
 * A fault acts only through the rig (`harness/rig`), the harness's handle on the running cluster.
 * It therefore works in every test bed, simulated or real, that has the component it breaks.
 */
import * as v from "valibot";
import type { FaultPeriod } from "../../harness/check/causes/incidents.ts";
import type { Disruption } from "../../harness/check/shared/events.ts";
import type { FaultWords, Takeout } from "../../harness/record/fault-index.ts";
import type { Micros } from "../../harness/record/types.ts";
import type { Capability, RigWith, SavedDisk, SiteName } from "../../harness/rig/rig.ts";
import { duration } from "../../harness/support/input/quantities.ts";
import type { Random } from "../../harness/workload/random/forked-random.ts";
import type { Column } from "./column.ts";
import type { Places } from "./target.ts";

/** A required duration. A scenario may give a range for it, and a live cluster defaults it to 0. */
export const span = { ...duration(), isSpan: true } as const;

/** As `span`, but 0 by default. */
export const optionalSpan = { ...v.optional(duration(), 0), isSpan: true } as const;

export type SpecOf<Fields extends v.ObjectEntries> = v.InferOutput<
  v.ObjectSchema<Fields, undefined>
>;

export interface Fault<
  Name extends string = string,
  Fields extends v.ObjectEntries = v.ObjectEntries,
  Needs extends Capability = Capability,
> {
  /** The name in scenarios and records. */
  readonly name: Name;
  /** A system without these capabilities refuses the fault. */
  readonly needs?: readonly Needs[];
  /** An external server must have its data on a block device that the harness serves. */
  readonly usesDevice?: boolean;
  /** One sentence for `list`. */
  readonly summary: string;
  /** How it is done in each bed. */
  readonly effect: { readonly local: string; readonly sim: string };
  /** The evidence required to conclude that the fault took effect. */
  readonly proves: string;
  /** How reports tell it. Without these they use `name`. */
  readonly words?: FaultWords;
  /** What its target had after the heal, if the target's own errors would suggest otherwise. */
  healed?(spec: SpecOf<Fields>): string;
  /** The site whose clients cannot reach the VM until the heal, however well the system works. */
  strands?(spec: SpecOf<Fields>, places: Places): SiteName | null;
  /** Its class among the likely causes of lost writes and stale reads. Default `other`. */
  cause?(spec: SpecOf<Fields>): FaultPeriod["effect"];
  /**
   * Set if it takes its target out of service at once. Such a fault can be aimed at a flush, and
   * decides a lost write's age.
   */
  readonly takesOut?: Takeout;
  /** Its columns in the table of a compose file. */
  readonly columns?: readonly Column[];
  readonly fields: Fields;
  /** How `faultline fault` sets each field other than `on` and `forMs`. */
  readonly flags?: { readonly [Field in keyof NoInfer<Fields>]?: Flag };
  /** Why these fields do not go together; null if they do. */
  conflict?(spec: SpecOf<Fields>): string | null;
  /**
   * Why a field would have no effect; null if each has one.
   * @param given the step as the user wrote it, without defaults
   */
  idleField?(given: Readonly<Record<string, unknown>>): string | null;
  /** The fields that name a target. Each resolver throws BAD_SCENARIO if it does not exist. */
  readonly targets: Readonly<Record<string, Resolver<SpecOf<Fields>>>>;
  /**
   * The processes and links that need not work until the heal. The check `liveness` demands service
   * from all others. A process that exits counts as down anyway.
   *
   * @param spec with `on` as it was resolved at the injection
   */
  impairs(spec: SpecOf<Fields>, places: Places): readonly string[];
  /** With several VMs: `one` if the step must name the VM, `first` if only the first can be hit. */
  readonly vm?: "one" | "first";
  /**
   * Damage to stored data, which lasts until the next resync. `silent` damage can be neither
   * detected nor repaired until the heal makes the host read its disk again.
   */
  readonly damage?: "silent" | "stale";
  /** It leaves the peer's copy as the only good one until a repair. `silent` damage implies that. */
  readonly spoilsCopy?: boolean;
  /** It reads or edits the bytes of a disk or a quorum store, which `--ssh` leaves at their site. */
  readonly editsFiles?: boolean;
  /** What the plan must save beforehand. */
  readonly snapshot?: "disk" | "store";
  /** Set if the fault only stops or degrades one host or its links. */
  readonly disrupts?: Disruption;
  /** The target has no power, although its process exists. */
  readonly isPowerLoss?: boolean;
  /** The system may need this much longer to notice the fault. */
  readonly unnoticedMs?: number;
  /** A host that starts during the fault may exit with this status. */
  readonly exitStatus?: number;
  /**
   * Resolves the target now and injects the fault. If it throws, it first undoes whatever it can.
   * @throws HarnessError BAD_SCENARIO for a target that does not exist
   */
  inject(spec: SpecOf<Fields>, rig: RigWith<Needs>, context: FaultContext): Promise<ActiveFault>;
  /** The forms of the fault that a compose file's services can take, although they lack `needs`. */
  readonly inContainers?: {
    accepts(spec: SpecOf<Fields>): boolean;
    inject(spec: SpecOf<Fields>, rig: RigWith<"containers">): Promise<ActiveFault>;
  };
}

/** A method's type, so that a registry can hold the resolvers of faults with different fields. */
type Resolver<Spec> = { resolve(spec: Spec, places: Places): unknown }["resolve"];

export interface Flag {
  /** Such as `--latency <time>`. */
  readonly flag: string;
  readonly help: string;
  /** The help of the flag's `--no-` form, if it has one. */
  readonly negated?: string;
  /** How the command line reads the value. Default: the field's schema gets the text. */
  readonly parse?: "duration" | "delay" | "rate" | "percent" | "list";
  /** Defaults of other fields when the flag is given. */
  readonly implies?: Readonly<Record<string, string>>;
}

/** The `idleField` of a fault that is over at once. */
export function nothingToHeal({ forMs }: Readonly<Record<string, unknown>>): string | null {
  return forMs === undefined ? null : "has nothing to heal, so it takes no `forMs`";
}

/** Infers the types of a definition. */
export function defineFault<
  const Name extends string,
  Fields extends v.ObjectEntries,
  Needs extends Capability = never,
>(fault: Fault<Name, Fields, Needs>): Fault<Name, Fields, Needs> {
  return fault;
}

/** Evidence of a fault's effect. A fault that did not take effect makes the run `unknown`. */
export interface Proof {
  /** The fault took effect. */
  readonly hasBitten: boolean;
  /** What was checked and found, with counts. */
  readonly why: string;
  /** A move between the sites has neither completed nor been refused yet. */
  readonly isInProgress?: true;
  /** The step that replaced the fault, for a time or for good. */
  readonly replacedBy?: number;
}

/** An injected fault. */
export interface ActiveFault {
  /** The resolved name of the plan's target. Several names are joined into one string. */
  readonly target: string;
  /** The host that was hit, where `target` also describes the damage. */
  readonly host?: string;
  /** Run clock immediately before the injecting call: the fault instant. */
  readonly at: Micros;
  /** When the times of the heals start, if the fault needed a while to take effect. Default: `at`. */
  readonly timedFrom?: Micros;
  /** Partial heals that precede the full heal, in order. */
  readonly parts?: readonly HealPart[];
  /** Time from the fault instant to the heal. Overrides the step's `forMs`. */
  readonly healAfterMs?: number;
  /** A process that `heal` does not restart. */
  readonly leavesDown?: string;
  /**
   * Restarts that process. It follows a heal that `forMs` or the user asks for, but not the one at
   * the end of a run.
   */
  restart?(): Promise<void>;
  /**
   * Whether the fault has run its course, with or without effect. Absent if it never does so by
   * itself, or does so immediately.
   */
  isSettled?(): boolean;
  /** Once it has settled, nothing is left to heal. */
  readonly isOneShot?: boolean;
  /** Another fault, or its heal, keeps this one from applying now. Absent if none can. */
  isReplaced?(): boolean;
  /** Discards the evidence so far, which may be that of the fault that replaced this one. */
  resetProof?(): void;
  /** Undoes what can be undone. Idempotent, and safe after partial heals. */
  heal(): Promise<void>;
  /** Called before `heal`, once the fault has had time to take effect. */
  proof(): Proof;
}

export interface HealPart {
  /** Measured from the fault instant. */
  readonly afterMs: number;
  heal(): Promise<void>;
}

/** Inputs to a fault other than its spec. */
export interface FaultContext {
  /** Disk snapshots that the plan took for this fault, if any. */
  readonly images: readonly SavedDisk[];
  /** Seeded from the run's seed and the step. */
  readonly random?: Random;
}

/** A seeded random number from 0 to below 1. */
export function shareOf({ random }: FaultContext): number {
  return (random?.below(2 ** 32) ?? 0) / 2 ** 32;
}

/** Runs a part of an injection. If it fails, nothing stays broken: nobody else could heal it. */
export async function orHeal<Value>(
  heal: () => Promise<void>,
  act: () => Promise<Value>,
): Promise<Value> {
  try {
    return await act();
  } catch (error: unknown) {
    await heal();
    throw error;
  }
}
