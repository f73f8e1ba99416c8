/** Reads from a run's events whether KVM or the emulator executed its VM. */
import { eventsNamed, type StoredEvent } from "../../record/events.ts";
import type { RunEvent } from "../../record/types.ts";
import { escapeControls } from "../../support/input/escape.ts";

/** `tcg` if any boot was emulated. Undefined for a guest that QEMU does not run. */
export function acceleratorIn(events: readonly RunEvent[]): "kvm" | "tcg" | undefined {
  const boots = eventsNamed(events, "guest-accelerator");
  if (boots.length > 0)
    return boots.every(({ accelerator }) => accelerator === "kvm") ? "kvm" : "tcg";
  const mount = eventsNamed(events, "guest").at(0)?.mount;
  return mount === "kvm" || mount === "tcg" ? mount : undefined;
}

export function describeAccelerator(boot: StoredEvent<"guest-accelerator">): string {
  if (boot.proofFailure !== undefined)
    return `KVM failed its test of a checkpoint: ${escapeControls(boot.proofFailure)}`;
  if (boot.accelerator === "kvm") return "booting the VM with KVM";
  return boot.accelerator === "tcg" ? "booting the VM in the emulator" : "there is no KVM";
}

/** Undefined unless the VM runs with KVM, and a standby could not continue its checkpoints. */
export function describeUnfitStandby(events: readonly RunEvent[]): string | undefined {
  const [unfit] = eventsNamed(events, "standby-without-kvm");
  const boot = eventsNamed(events, "guest-accelerator").at(0);
  if (unfit === undefined || boot?.accelerator !== "kvm") return undefined;
  return `the VM runs with KVM, but ${unfit.source} cannot take it over: ${escapeControls(unfit.why ?? "")}`;
}
