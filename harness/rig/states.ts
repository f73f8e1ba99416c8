/**
 * The system-specific states that a scenario can wait for, in a step's `when` or in `converge`. The
 * states `service` and `redundant` exist for every system and are not defined here.
 */
import type { Micros, RunEvent } from "../record/types.ts";
import type { ClusterSpec, Rig } from "./rig.ts";

export interface SystemStates {
  /** By `when.after`. The condition that is returned is polled until it is true. */
  readonly triggers: Readonly<Record<string, (wait: TriggerWait) => () => boolean>>;
  /** By `converge`. Returns when the state was reached, or null after the deadline. */
  readonly converge: Readonly<Record<string, (wait: ConvergeWait) => Promise<Micros | null>>>;
  readonly mirror: MirrorStates;
}

export interface TriggerWait {
  /** The running system and its test environment, narrowed to the step's VM. */
  readonly rig: Rig;
  readonly spec: ClusterSpec;
  readonly atPercent: number;
  /** A condition that becomes true with the first such event since the previous step. */
  readonly saw: (matches: (event: RunEvent) => boolean) => () => boolean;
}

export interface ConvergeWait {
  readonly rig: Rig;
  readonly spec: ClusterSpec;
  readonly seed: number;
  readonly deadline: Micros;
  /** How long a fault can go undetected. */
  readonly unnoticedUs: Micros;
  /** Waits until the condition has held for long enough to rule out an undetected fault. */
  readonly untilStable: (condition: () => boolean) => Promise<Micros | null>;
}

/** What the audit and random plans must know of a system with the capability `disks`. */
export interface MirrorStates {
  /** Both copies are good, and either host could continue without the other. */
  isInSync(rig: Rig): boolean;
  /** The VM runs without a second copy, as its operator chose. */
  isUnprotected(rig: Rig): boolean;
  /** The host's disk may record it as standalone, even if the host is down. */
  isStandalone(rig: Rig, host: string): boolean;
  /** The peer has seen the state that the host restarted with. */
  hasRejoined(rig: Rig, host: string): boolean;
}
