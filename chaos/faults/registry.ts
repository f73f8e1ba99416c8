import type * as v from "valibot";
import {
  CAPABILITIES,
  type Capability,
  has,
  type PairRig,
  type Rig,
} from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { onVm } from "../../harness/systems/vm/vm-view.ts";
import { blackholeLink, blackholeLinkEntries } from "./blackhole-link.ts";
import { type BlankDiskSpec, blankDisk, blankDiskEntries } from "./blank-disk.ts";
import { type BreakDiskSpec, breakDisk, breakDiskEntries } from "./break-disk.ts";
import {
  type DriftClockSpec,
  driftClock,
  driftClockEntries,
  type JumpClockSpec,
  jumpClock,
  jumpClockEntries,
} from "./clock-faults.ts";
import { type CrashGuestSpec, crashGuest, crashGuestEntries } from "./crash-guest.ts";
import { type CutPowerSpec, cutPower, cutPowerEntries } from "./cut-power.ts";
import { type DelayLinkSpec, delayLink, delayLinkEntries } from "./delay-link.ts";
import type { ActiveFault, Fault, FaultContext, FaultKind } from "./fault.ts";
import { type FlapLinkSpec, flapLink, flapLinkEntries } from "./flap-link.ts";
import { type IsolateHostSpec, isolateHost, isolateHostEntries } from "./isolate-host.ts";
import { jamLink, jamLinkEntries } from "./jam-link.ts";
import { type KillHostSpec, killHost, killHostEntries } from "./kill-host.ts";
import { type KillQuorumSpec, killQuorum, killQuorumEntries } from "./kill-quorum.ts";
import { type KillStorageSpec, killStorage, killStorageEntries } from "./kill-storage.ts";
import type { LinkTargetSpec } from "./link-target.ts";
import { type LoseFlushesSpec, loseFlushes, loseFlushesEntries } from "./lose-flushes.ts";
import { type LoseSiteSpec, loseSite, loseSiteEntries } from "./lose-site.ts";
import { type MemoryBitflipSpec, memoryBitflip, memoryBitflipEntries } from "./memory-bitflip.ts";
import {
  type MisdirectWriteSpec,
  misdirectWrite,
  misdirectWriteEntries,
} from "./misdirect-write.ts";
import { type OldDiskSpec, oldDisk, oldDiskEntries } from "./old-disk.ts";
import { type PauseHostSpec, pauseHost, pauseHostEntries } from "./pause-host.ts";
import { type PauseMachineSpec, pauseMachine, pauseMachineEntries } from "./pause-machine.ts";
import { type RefuseLinkSpec, refuseLink, refuseLinkEntries } from "./refuse-link.ts";
import { type RestartHostSpec, restartHost, restartHostEntries } from "./restart-host.ts";
import { restoreQuorum, restoreQuorumEntries } from "./restore-quorum.ts";
import { type RotDiskSpec, rotDisk, rotDiskEntries } from "./rot-disk.ts";
import {
  cutSitePower,
  cutSitePowerEntries,
  isolateSite,
  isolateSiteEntries,
  type SiteSpec,
} from "./site-faults.ts";
import { checkVmTarget } from "./vm-target.ts";

/** Plain data of each fault. */
interface Specs {
  readonly "kill-host": KillHostSpec;
  readonly "restart-host": RestartHostSpec;
  readonly "pause-host": PauseHostSpec;
  readonly "pause-machine": PauseMachineSpec;
  readonly "cut-power": CutPowerSpec;
  readonly "kill-quorum": KillQuorumSpec;
  readonly "kill-storage": KillStorageSpec;
  readonly "isolate-host": IsolateHostSpec;
  readonly "refuse-link": RefuseLinkSpec;
  readonly "blackhole-link": LinkTargetSpec;
  readonly "jam-link": LinkTargetSpec;
  readonly "delay-link": DelayLinkSpec;
  readonly "flap-link": FlapLinkSpec;
  readonly "isolate-site": IsolateHostSpec;
  readonly "cut-site-power": SiteSpec;
  readonly "lose-site": LoseSiteSpec;
  readonly "blank-disk": BlankDiskSpec;
  readonly "break-disk": BreakDiskSpec;
  readonly "old-disk": OldDiskSpec;
  readonly "memory-bitflip": MemoryBitflipSpec;
  readonly "crash-guest": CrashGuestSpec;
  readonly "jump-clock": JumpClockSpec;
  readonly "drift-clock": DriftClockSpec;
  readonly "restore-quorum": OldDiskSpec;
  readonly "rot-disk": RotDiskSpec;
  readonly "lose-flushes": LoseFlushesSpec;
  readonly "misdirect-write": MisdirectWriteSpec;
}

/** Fault and its plain data, by kind. */
export type FaultSpec<Kind extends FaultKind = FaultKind> = {
  readonly [K in Kind]: { readonly fault: K } & Specs[K];
}[Kind];

/**
 * The schema entries of each fault, by kind.
 * @param span schema of a duration: a scenario may give a random range, a plan may not
 */
export const faultEntries = <Span extends v.GenericSchema>(span: Span) =>
  ({
    "kill-host": killHostEntries,
    "restart-host": restartHostEntries(span),
    "pause-host": pauseHostEntries,
    "pause-machine": pauseMachineEntries,
    "cut-power": cutPowerEntries(span),
    "kill-quorum": killQuorumEntries,
    "kill-storage": killStorageEntries,
    "isolate-host": isolateHostEntries,
    "refuse-link": refuseLinkEntries,
    "blackhole-link": blackholeLinkEntries,
    "jam-link": jamLinkEntries,
    "delay-link": delayLinkEntries,
    "flap-link": flapLinkEntries(span),
    "isolate-site": isolateSiteEntries,
    "cut-site-power": cutSitePowerEntries,
    "lose-site": loseSiteEntries,
    "blank-disk": blankDiskEntries(span),
    "break-disk": breakDiskEntries,
    "old-disk": oldDiskEntries(span),
    "memory-bitflip": memoryBitflipEntries,
    "crash-guest": crashGuestEntries,
    "jump-clock": jumpClockEntries,
    "drift-clock": driftClockEntries,
    "restore-quorum": restoreQuorumEntries(span),
    "rot-disk": rotDiskEntries,
    "lose-flushes": loseFlushesEntries,
    "misdirect-write": misdirectWriteEntries,
  }) as const satisfies Record<FaultKind, object>;

/** A fault with any needs. The mapped type makes the compiler compare members, not `Needs`. */
type AnyFault<Spec> = Omit<Fault<Spec, Capability>, never>;

const FAULTS: { readonly [Kind in FaultKind]: AnyFault<Specs[Kind]> } = {
  "kill-host": killHost,
  "restart-host": restartHost,
  "pause-host": pauseHost,
  "pause-machine": pauseMachine,
  "cut-power": cutPower,
  "kill-quorum": killQuorum,
  "kill-storage": killStorage,
  "isolate-host": isolateHost,
  "refuse-link": refuseLink,
  "blackhole-link": blackholeLink,
  "jam-link": jamLink,
  "delay-link": delayLink,
  "flap-link": flapLink,
  "isolate-site": isolateSite,
  "cut-site-power": cutSitePower,
  "lose-site": loseSite,
  "blank-disk": blankDisk,
  "break-disk": breakDisk,
  "old-disk": oldDisk,
  "memory-bitflip": memoryBitflip,
  "crash-guest": crashGuest,
  "jump-clock": jumpClock,
  "drift-clock": driftClock,
  "restore-quorum": restoreQuorum,
  "rot-disk": rotDisk,
  "lose-flushes": loseFlushes,
  "misdirect-write": misdirectWrite,
};

export type FaultDescription = Pick<Fault<unknown>, "summary" | "effect" | "proves"> & {
  readonly fault: string;
};

/** All kinds, in the order of their names. */
export function describeFaults(): readonly FaultDescription[] {
  return Object.entries(FAULTS)
    .map(([fault, { summary, effect, proves }]) => ({ fault, summary, effect, proves }))
    .sort((left, right) => (left.fault < right.fault ? -1 : 1));
}

export function needsOfFault(fault: FaultKind): readonly Capability[] {
  return FAULTS[fault].needs ?? [];
}

/** @throws HarnessError BAD_SCENARIO for a target that does not exist */
export async function inject<Kind extends FaultKind>(
  spec: FaultSpec<Kind> & { readonly vm?: string | undefined },
  rig: Rig,
  context: FaultContext,
): Promise<ActiveFault> {
  const fault: AnyFault<FaultSpec<Kind>> = FAULTS[spec.fault];
  checkVmTarget(spec.fault, spec.vm, rig.topology);
  const missing = fault.needs?.find((need) => !has(rig, need));
  if (missing === undefined) return fault.inject(spec, onVm(rig, spec.vm) as PairRig, context);
  const message = `this system does not support ${spec.fault}, which needs ${CAPABILITIES[missing]}`;
  throw new HarnessError("BAD_SCENARIO", message, { hint: "Use a process or link fault." });
}
