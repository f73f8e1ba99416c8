/**
 * A fault consists of plain data, an injection, a heal, and a proof that it took effect. Faults
 * depend only on `harness/rig`, so each works in every bed that has the component it breaks.
 */
import type { Micros } from "../../harness/record/types.ts";
import type { Capability, RigWith, SavedDisk } from "../../harness/rig/rig.ts";

/** All faults, by the names used in records. */
export type FaultKind =
  | "kill-host"
  | "restart-host"
  | "pause-host"
  | "pause-machine"
  | "cut-power"
  | "kill-quorum"
  | "kill-storage"
  | "isolate-host"
  | "refuse-link"
  | "blackhole-link"
  | "jam-link"
  | "delay-link"
  | "flap-link"
  | "isolate-site"
  | "cut-site-power"
  | "lose-site"
  | "blank-disk"
  | "break-disk"
  | "old-disk"
  | "memory-bitflip"
  | "crash-guest"
  | "jump-clock"
  | "drift-clock"
  | "restore-quorum"
  | "rot-disk"
  | "lose-flushes"
  | "misdirect-write";

const SILENT: ReadonlySet<string> = new Set(["rot-disk", "lose-flushes", "misdirect-write"]);

/**
 * Whether the fault's damage can be neither detected nor repaired until the host rereads its disk,
 * which healing triggers.
 */
export function isSilentOnDisk(fault: string): boolean {
  return SILENT.has(fault);
}

/** Evidence of a fault's effect. A fault that did not take effect makes the run `unknown`. */
export interface Proof {
  readonly hasBitten: boolean;
  /** What was checked and found, with counts. */
  readonly why: string;
}

/** An injected fault. */
export interface ActiveFault {
  /** The resolved name of the plan's target. Several names are joined into one string. */
  readonly target: string;
  /** Run clock immediately before the injecting call: the fault instant. */
  readonly at: Micros;
  /** Partial heals that precede the full heal, in order. */
  readonly parts?: readonly HealPart[];
  /** Time from the fault instant to the heal. Overrides the step's `forMs`. */
  readonly healAfterMs?: number;
  /** A process that `heal` does not restart. */
  readonly leavesDown?: string;
  /**
   * Whether the fault has run its course, with or without effect. Absent if it never does so by
   * itself, or does so immediately.
   */
  isSettled?(): boolean;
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
}

export interface Fault<Spec, Needs extends Capability = never> {
  /** A system without these capabilities refuses the fault. */
  readonly needs?: readonly Needs[];
  /** One sentence for `list`. */
  readonly summary: string;
  /** How it is done in each bed. */
  readonly effect: { readonly local: string; readonly sim: string };
  /** The evidence required to conclude that the fault took effect. */
  readonly proves: string;
  /**
   * Resolves the target now and injects the fault. If it throws, it first undoes whatever it can.
   * @throws HarnessError BAD_SCENARIO for a target that does not exist
   */
  inject(spec: Spec, rig: RigWith<Needs>, context: FaultContext): Promise<ActiveFault>;
}
