import { eventsNamed } from "../../harness/record/events.ts";
import type { Micros } from "../../harness/record/types.ts";
import type { Rig } from "../../harness/rig/rig.ts";
import { vmOfView } from "../../harness/systems/vm/vm-view.ts";
import { defineFault } from "./fault.ts";
import { createOverlaps, letGo } from "./overlaps.ts";
import { powerCycle } from "./power-cycle.ts";
import { returnOf } from "./process-end.ts";
import { A_HOST, itsTarget, resolveHost, targetSchema } from "./target.ts";

/**
 * Hangs the VM but not its host. Heartbeats, mirroring and links continue, so only the machines'
 * progress reveals the fault.
 */
export const pauseMachine = defineFault({
  name: "pause-machine",
  needs: ["machines"],
  summary: "hangs the VM on one host; healing resumes it, or restarts a host that withdrew",
  effect: {
    local: "the VM's thread blocks after its current batch",
    sim: "the machine finishes no input",
  },
  proves: "the VM's thread confirmed the pause",
  fields: { on: targetSchema },
  targets: A_HOST,
  impairs: itsTarget,
  vm: "one",
  // Without a second machine to compare with, a hung guest looks like a busy one for this long.
  unnoticedMs: 30_000,
  async inject({ on }, rig) {
    const target = resolveHost(on, rig);
    const comeBack = returnOf(target, rig);
    const vm = vmOfView(rig);
    const pauses = pausesOf(`${target} ${vm}`, rig);
    const at = await rig.machines.pause(target);
    const pause = { since: pauses[0]?.since ?? at };
    pauses.push(pause);
    const hasStood = rig.machines.isPaused(target);
    return {
      target,
      at,
      async heal() {
        if (!letGo(pauses, pause) || pauses.length > 0) return;
        await rig.machines.resume(target);
        // A restart would hit the other VMs. This one returns by itself after its back-off.
        if (vm !== undefined) return;
        if (hasGivenUp(target, pause.since, rig)) await powerCycle(target, rig, comeBack);
      },
      proof: () => ({
        hasBitten: hasStood,
        why: hasStood
          ? `the machine of ${target} confirmed the pause`
          : `${target} has no machine to pause`,
      }),
    };
  },
});

const pausesOf = createOverlaps<{ readonly since: Micros }>();

/** Whether the host has withdrawn. It then serves no clients until its process restarts. */
function hasGivenUp(host: string, since: Micros, rig: Pick<Rig, "events">): boolean {
  return eventsNamed(rig.events(), "alert").some((event) => {
    const isItsAlert = event.source === `host ${host}` && event.code === "machine-hangs";
    return isItsAlert && event.at >= since;
  });
}
