/**
 * The callbacks through which simulated hosts, disks and quorum services report each change, before
 * any process can react. `RuleWatch` implements them to check the invariants. A step is a host's
 * handling of one event, and its effects are the actions that it requests.
 */

import type { VmBoot } from "../../../../node/core/identity.ts";
import type { MachineResult } from "../../../../node/core/machine/entry.ts";
import type { HostEffect } from "../../../../node/core/pair/contract/contract.ts";
import type { LandedRange, SilentDamage } from "../../../bed/sim/disk.ts";
import { type ProgramWatch, UNWATCHED_PROGRAM } from "../../../vm/sim/program/watched-device.ts";

export interface Watch {
  /** Called before the effect is performed. */
  effect(host: string, effect: HostEffect): void;
  /** Called after all effects of a host's step. */
  stepped(host: string): void;
  /** Called before the host receives the result of executing the guest. */
  result(host: string, vmBoot: VmBoot, result: MachineResult): void;
  /** A simulated native program boots. */
  programStarted(host: string, vmBoot: VmBoot): ProgramWatch;
  /** A write enters the cache of a host's disk. */
  given(host: string, offset: number, length: number): void;
  /** A flush or a power failure made these ranges durable, in this order. */
  landed(host: string, ranges: readonly LandedRange[]): void;
  /** A host's process ended. */
  died(host: string): void;
  /** The disk was replaced, or lost flushed writes. `ranges` is its whole contents. */
  replaced(host: string, ranges: readonly LandedRange[]): void;
  /** Sectors of a host's disk changed without a write. */
  damaged(host: string, damage: SilentDamage): void;
  /**
   * A host's scrub, its background check of the disk, has advanced by this many block addresses.
   * The host has not seen the result yet.
   */
  scrubbed(host: string, blocks: number): void;
  /** The durable record of a quorum service changed. */
  recorded(service: string): void;
}

export type { LandedRange, SilentDamage };

const ignore = (): void => undefined;

/** For a host outside the pair, to which the pair's invariants do not apply. */
export const UNWATCHED: Watch = {
  effect: ignore,
  stepped: ignore,
  result: ignore,
  programStarted: () => UNWATCHED_PROGRAM,
  given: ignore,
  landed: ignore,
  died: ignore,
  replaced: ignore,
  damaged: ignore,
  scrubbed: ignore,
  recorded: ignore,
};
