/** Sends an operator command, such as `migrate`, to a host and waits for the outcome. */

import * as v from "valibot";
import { vmName } from "../../harness/record/by-vm.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import type { LiveContext } from "./context.ts";
import { defineRequest, STEP_FIELDS } from "./request.ts";

export const operator = defineRequest(
  v.strictObject({ host: v.nullable(v.string()), fields: STEP_FIELDS }),
  async (context, { host, fields }) => {
    const settled = await context.exclusive(() =>
      context.faults.operate(host ?? anyHost(context), fields),
    );
    // Wait outside `exclusive`: the outcome may depend on a fault being healed.
    const outcome = await settled();
    const { level, vm } = fields;
    const isDone = outcome.proof?.hasBitten === true;
    if (isDone && level !== undefined)
      context.levels.set(typeof vm === "string" ? vm : vmName(0), Number(level));
    return outcome;
  },
);

function anyHost({ rig }: LiveContext): string {
  const alive = rig.hosts().find((host) => host.alive);
  if (alive !== undefined) return alive.host;
  const hint = "Run faultline heal to restart the hosts.";
  throw new HarnessError("BAD_SCENARIO", "no host is running", { hint });
}
