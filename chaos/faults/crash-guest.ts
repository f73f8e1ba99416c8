import * as v from "valibot";
import type { RunEvent } from "../../harness/record/types.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { defineFault } from "./fault.ts";
import { A_HOST, itsTarget, resolveHost, targetSchema } from "./target.ts";

/** The guest's operating system crashes on a healthy host. There is nothing to heal. */
export const crashGuest = defineFault({
  name: "crash-guest",
  needs: ["machines"],
  summary: "crashes the running guest; its host stays healthy",
  effect: { local: "the guest traps at its next input", sim: "the same" },
  proves: "the host reported the trap",
  fields: {
    on: v.optional(targetSchema, "active"),
  },
  targets: A_HOST,
  impairs: itsTarget,
  vm: "one",
  async inject({ on }, rig) {
    const target = resolveHost(on, rig);
    const isActive = rig.hosts().some(({ host, runs }) => host === target && runs);
    let scanned = rig.events().length;
    const at = isActive ? await rig.machines.crash(target) : null;
    if (at === null) {
      throw new HarnessError("BAD_SCENARIO", `${target} is not running the VM`, {
        hint: "Target the active host.",
      });
    }
    const isTrap = (event: RunEvent): boolean =>
      event.source === `host ${target}` && event.what === "vm" && event.state === "trapped";
    let hasTrapped = false;
    const isSettled = (): boolean => {
      hasTrapped ||= rig.events().slice(scanned).some(isTrap);
      scanned = rig.events().length;
      return hasTrapped;
    };
    return {
      target,
      at,
      isSettled,
      heal: () => Promise.resolve(),
      proof: () =>
        isSettled()
          ? { hasBitten: true, why: `the guest trapped on ${target}` }
          : { hasBitten: false, why: "the guest has had no input to trap on" },
    };
  },
});
