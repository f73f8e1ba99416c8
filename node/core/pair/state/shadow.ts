import type { ChainSum, Entry } from "../../machine/entry.ts";
import type { Instant, Milliseconds } from "../../units.ts";
import type { RunningVm } from "./vm.ts";

/** The standby's machine. */
export interface Shadow {
  /**
   * `receiving`: its copy arrives. `restoring`: a machine is made of it. `following`: it executes
   * silently. `on`: it writes this host's copy, and may take over from memory.
   */
  phase: "receiving" | "restoring" | "following" | "on";
  /**
   * The VM as it would run here: `last` is the highest entry received, `exec` 0 before there is a
   * machine.
   */
  readonly vm: RunningVm;
  parts: Uint8Array[];
  /** Received and not given to the machine. */
  queue: Entry[];
  /** Given to the machine and not executed. */
  running: readonly Entry[];
  /** When that batch began. */
  ranAt: Instant;
  /** Time per entry in the last batch. */
  pace: Milliseconds;
  /** When the last entry came. */
  heardAt: Instant;
  trappedAt: number | null;
  /** The checksum after the last executed entry. */
  sum: ChainSum | null;
  /** The active host found that it differs. */
  isDoubted: boolean;
  /** This host passed the VM on and has no confirmation. */
  isPasser: boolean;
  /** A takeover from a restarted active host has been attempted. */
  isLeft: boolean;
}

/** It may take over from memory (LS16). */
export function isShadowReady(shadow: Shadow): boolean {
  return isShadowKept(shadow) && shadow.trappedAt === null;
}

/** Whether the machine outlives its session. A trapped one does, to report the trap. */
export function isShadowKept({ phase, isDoubted }: Shadow): boolean {
  return phase === "on" && !isDoubted;
}
