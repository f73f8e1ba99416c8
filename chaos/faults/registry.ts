/**
 * Every built-in fault. Schemas, flags, checks and the reference are derived from this list. Runs
 * call `inject` with a step and the rig, the harness's handle on the running cluster.
 */
import {
  CAPABILITIES,
  type Capability,
  has,
  type Rig,
  type RigWith,
} from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { onVm } from "../../harness/vm/vm-view.ts";
import { driftClock, jumpClock } from "./clock-faults.ts";
import type { Column } from "./column.ts";
import { replaceHost } from "./container-faults.ts";
import { damageDisk } from "./damage-disk.ts";
import { delayLink } from "./delay-link.ts";
import { breakDisk, loseFlushes, misdirectWrite, rotDisk } from "./device-faults.ts";
import { blankDisk, oldDisk, restoreQuorum } from "./disk-exchange.ts";
import type { ActiveFault, Fault, FaultContext, SpecOf } from "./fault.ts";
import { blackholeLink, flapLink, isolateHost, jamLink, refuseLink } from "./link-faults.ts";
import { crashGuest, memoryBitflip, pauseMachine } from "./machine-faults.ts";
import { partition } from "./partition.ts";
import {
  crashHost,
  cutPower,
  killHost,
  killQuorum,
  killStorage,
  pauseHost,
  restartHost,
  stopHost,
} from "./process-faults.ts";
import { cutSitePower, isolateSite, loseSite } from "./site-faults.ts";
import { checkVmTarget } from "./vm-target.ts";

const BUILT_IN = [
  killHost,
  restartHost,
  crashHost,
  stopHost,
  replaceHost,
  pauseHost,
  pauseMachine,
  cutPower,
  killQuorum,
  killStorage,
  isolateHost,
  partition,
  refuseLink,
  blackholeLink,
  jamLink,
  delayLink,
  flapLink,
  isolateSite,
  cutSitePower,
  loseSite,
  blankDisk,
  breakDisk,
  oldDisk,
  memoryBitflip,
  crashGuest,
  jumpClock,
  driftClock,
  restoreQuorum,
  rotDisk,
  damageDisk,
  loseFlushes,
  misdirectWrite,
] as const;

export type BuiltInFault = (typeof BUILT_IN)[number];

/** A built-in fault's name and fields. The caller, not the fault, heals it after `forMs`. */
export type FaultSpec<Of extends BuiltInFault = BuiltInFault> = Spreadable<SpecsOf<Of>>;

/**
 * Adds `cut-power` without its optional `on`. If every member of the union had that field, the
 * compiler would reject `{ ...step, how: "slow" }`, taking `on` for a missing discriminant.
 */
export type Spreadable<Specs> = Specs | Omit<Extract<Specs, { readonly fault: "cut-power" }>, "on">;

type SpecsOf<Of extends BuiltInFault> = Of extends unknown
  ? { readonly fault: Of["name"]; readonly forMs?: number | null | undefined } & Omit<
      SpecOf<Of["fields"]>,
      "forMs"
    >
  : never;

/** The mapped type makes the compiler compare members, not type arguments. */
export type AnyFault = Omit<Fault, never>;

export const FAULTS: readonly AnyFault[] = BUILT_IN;

export interface FaultColumn extends Column {
  readonly fault: AnyFault;
}

/** The columns of the service table, in its order. */
export function columnsOf(faults = FAULTS): readonly FaultColumn[] {
  const placeOf = ({ place }: Column): number => place ?? Number.MAX_SAFE_INTEGER;
  return faults
    .flatMap((fault) => (fault.columns ?? []).map((column) => ({ ...column, fault })))
    .sort((left, right) => placeOf(left) - placeOf(right));
}

/** Undefined for any other name, such as that of an operator command. */
export function faultOf(name: string, faults = FAULTS): AnyFault | undefined {
  return faults.find((fault) => fault.name === name);
}

/** Why a field of this step, as the user wrote it, would have no effect; null if each has one. */
export function idleFieldIn(given: unknown, faults = FAULTS): string | null {
  if (typeof given !== "object" || given === null) return null;
  const fields: Readonly<Record<string, unknown>> = { ...given };
  return faultOf(String(fields["fault"]), faults)?.idleField?.(fields) ?? null;
}

export function isSilentOnDisk(name: string): boolean {
  return faultOf(name)?.damage === "silent";
}

export function disruptionOf(name: string): Fault["disrupts"] {
  return faultOf(name)?.disrupts;
}

export type FaultDescription = Pick<Fault, "summary" | "effect" | "proves"> & {
  readonly fault: string;
  /** The fields that a user may set, other than `forMs`. */
  readonly takes: readonly string[];
};

/** In the order of their names. */
export function describeFaults(faults = FAULTS): readonly FaultDescription[] {
  return faults
    .map(({ name, summary, effect, proves, fields }) => {
      const takes = Object.keys(fields).filter((field) => field !== "forMs" && field !== "impairs");
      return { fault: name, summary, effect, proves, takes };
    })
    .sort((left, right) => (left.fault < right.fault ? -1 : 1));
}

/** @throws HarnessError BAD_SCENARIO for a fault or target that does not exist */
export async function inject(
  spec: FaultSpec & { readonly vm?: string | undefined },
  rig: Rig,
  context: FaultContext,
  faults = FAULTS,
): Promise<ActiveFault> {
  const fault = faultOf(spec.fault, faults);
  const hint = "faultline list shows the faults.";
  if (fault === undefined) {
    throw new HarnessError("BAD_SCENARIO", `there is no fault "${spec.fault}"`, { hint });
  }
  checkVmTarget(fault, spec.vm, rig.topology);
  if (fault.usesDevice === true && rig.withoutDevices !== undefined) {
    const message = `${spec.fault} needs a block device: ${rig.withoutDevices.why}`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: rig.withoutDevices.hint });
  }
  if (has(rig, "containers") && fault.inContainers?.accepts(spec) === true)
    return fault.inContainers.inject(spec, rig);
  const missing = fault.needs?.find((need) => !has(rig, need));
  if (missing === undefined)
    return fault.inject(spec, onVm(rig, spec.vm) as RigWith<Capability>, context);
  const message = `this system does not support ${spec.fault}, which needs ${CAPABILITIES[missing]}`;
  throw new HarnessError("BAD_SCENARIO", message, { hint: "Use a process or link fault." });
}

/** The fault damages a copy, leaving the peer's as the only good one until it is repaired. */
export function damagesData(fault: string): boolean {
  return faultOf(fault)?.spoilsCopy === true || isSilentOnDisk(fault);
}

/** The fault changes only timing: every process, disk and link still works. */
export function onlySlows({
  fault,
  how,
}: {
  readonly fault: string;
  readonly how?: unknown;
}): boolean {
  return ["delay-link", "jump-clock", "drift-clock"].includes(fault) || how === "slow";
}
