/** Translates between a core's effects and events and a `MachineClient`, for every kind of host. */
import { invariant } from "../core/invariant.ts";
import type { HostEffect, HostEvent } from "../core/pair/contract/contract.ts";
import type { MachineCallbacks, MachineClient } from "../ports/machine-client.ts";

type Untimed<Event> = Event extends unknown ? Omit<Event, "now" | "wallMs" | "isMoreDue"> : never;

export type MachineEffect = Extract<
  HostEffect,
  { readonly kind: `machine-${string}` | "guest-data" }
>;
export type MachineEvent = Untimed<
  Extract<HostEvent, { readonly kind: `machine-${string}` | "inject" | "guest-read" }>
>;

/** The reads of a machine that await the core's answer. */
interface PendingReads {
  answer(id: number, bytes: Uint8Array): void;
  dropReads(): void;
}

export function callbacksFor(dispatch: (event: MachineEvent) => void): MachineCallbacks {
  return {
    ready: (vmBoot) => dispatch({ kind: "machine-ready", vmBoot }),
    result: (vmBoot, result) => dispatch({ kind: "machine-result", vmBoot, result }),
    frozen: (vmBoot) => dispatch({ kind: "machine-frozen", vmBoot }),
    part: (vmBoot, bytes) =>
      dispatch({ kind: "machine-part", vmBoot, bytes, isLast: bytes.length === 0 }),
    restored: (vmBoot, state) => dispatch({ kind: "machine-restored", vmBoot, state }),
    inject: (payloads) => dispatch({ kind: "inject", payloads }),
  };
}

export function performOnMachine(
  effect: MachineEffect,
  machine: MachineClient,
  reads: PendingReads,
): void {
  if (effect.kind === "machine-run") machine.run(effect.vmBoot, effect.entries);
  else if (effect.kind === "guest-data") reads.answer(effect.id, effect.bytes);
  else if (effect.kind === "machine-start")
    machine.start(effect.vmBoot, effect.blocks, effect.delay);
  else if (effect.kind === "machine-stop") {
    machine.stop();
    reads.dropReads();
  } else {
    const { snapshots } = machine;
    invariant(snapshots !== undefined, "only a machine with snapshots joins lockstep");
    if (effect.kind === "machine-restore") snapshots.restore(effect.vmBoot, effect.parts);
    else if (effect.kind === "machine-freeze") snapshots.freeze(effect.vmBoot);
    else snapshots.read(effect.vmBoot);
  }
}
