/** The operator steps `dr-failover` and `dr-failback`. */

import type { RunEvent } from "../../../harness/record/types.ts";
import type { RigWith } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import type { DrCommand } from "../../../node/core/dr/contract/messages.ts";
import type { ActiveFault } from "../../faults/fault.ts";
import { resolvePromoted } from "../../faults/lose-site.ts";

/** @throws HarnessError BAD_SCENARIO if the site to promote does not exist or is down */
export async function promote(
  command: DrCommand,
  on: string,
  rig: RigWith<"pair">,
): Promise<ActiveFault> {
  const { op } = command;
  const status = rig.drStatus?.();
  const site = op === "dr-failover" ? "recovery" : "primary";
  if (status !== undefined && status.epoch > 0 && status.sites[site] === "down") {
    const hint = "Run `faultline heal`, and wait until `faultline status` shows the site again.";
    throw new HarnessError("BAD_SCENARIO", `the ${site} site is down`, { hint });
  }
  const target = resolvePromoted(op, on, rig);
  const from = rig.events().length;
  const at = await rig.operator(target, command);
  const outcome = (): RunEvent | undefined =>
    rig
      .events()
      .slice(from)
      .find((event) => event.what === "operator" && event.op === op && event.state !== "accepted");
  return {
    target,
    at,
    isSettled: () => outcome() !== undefined || !rig.alive(target),
    heal: () => Promise.resolve(),
    proof() {
      const { state, why } = outcome() ?? { state: null, why: null };
      if (state === "done") return { hasBitten: true, why: String(why) };
      const pending = "not completed yet";
      return { hasBitten: false, why: state === null ? pending : `refused: ${String(why)}` };
    },
  };
}
