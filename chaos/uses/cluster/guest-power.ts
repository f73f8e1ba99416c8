/** A VM that has powered itself off, or is rebooting. Its host still holds it, and has not failed. */
import { nameOf } from "../../../harness/check/shared/events.ts";
import { RECOVERY_HOST } from "../../../harness/record/dr.ts";
import { eventFold } from "../../../harness/record/event-fold.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import type { FaultView } from "../../run/steps/by-hand.ts";
import type { ClusterAlert, VmStatus } from "./control/control.ts";

const lastPowerOf = eventFold(
  (): Pick<VmStatus, "power"> => ({}),
  (last, { what, state, source, role }) => {
    if (what === "dr-role" && role === "active") return {};
    if (what === "vm" && state === "booting" && nameOf(source, "host") !== null) return {};
    // A host may take over just as a reboot ends. It reports one that has not ended.
    if (what === "vm" && state === "announced" && last.power?.state === "rebooting") return {};
    if (what !== "guest-power") return last;
    const host = nameOf(source, "host") ?? RECOVERY_HOST;
    return state === "off" || state === "rebooting" ? { power: { state, host } } : {};
  },
);

export function guestPowerOf(rig: Rig): Pick<VmStatus, "power"> {
  const { power } = lastPowerOf(rig);
  return power !== undefined && rig.alive(power.host) ? { power } : {};
}

export function powerAlerts(vms: readonly VmStatus[]): readonly ClusterAlert[] {
  return vms.flatMap(({ vm, power }) => {
    if (power === undefined) return [];
    const { state, host } = power;
    if (state === "rebooting") {
      const hint = `Wait for it. Its console goes to ${host}.guest.log in the run folder.`;
      return { code: "vm-rebooting", details: [`${vm} is rebooting on host ${host}`], hint };
    }
    const hint = `Start it with \`faultline force-boot ${host}\`, which loses no write here.`;
    return { code: "vm-powered-off", details: [`${vm} was powered off by its guest`], hint };
  });
}

/** `force-boot` for a VM that is off on `host`. Nothing is forced, since that host holds the VM. */
export async function powerOn(rig: Rig, host: string): Promise<FaultView> {
  const at = rig.now();
  const hasBitten = (await rig.powerOnGuest?.(host)) === true;
  const why = hasBitten ? `the VM is booting on host ${host}` : `the VM is not off on host ${host}`;
  const proof = { hasBitten, why };
  return { id: 0, fault: "force-boot", target: host, at, state: "healed", forMs: null, proof };
}
