/** A stack has no block devices, so no disk fault can hit it. */
import type { DeviceNeeds } from "../../../rig/definition.ts";
import { HarnessError } from "../../../support/errors.ts";

export const NO_DEVICES = {
  why: "a compose file's volumes are on the engine's own disk",
  hint: "Use restart-host for a crash, or an adapter for a power loss.",
};

/** @throws HarnessError BAD_SCENARIO */
export function refuseDiskFaults({ diskFaults: [fault] = [] }: DeviceNeeds): void {
  if (fault === undefined) return;
  const message = `${fault} needs a block device: ${NO_DEVICES.why}`;
  throw new HarnessError("BAD_SCENARIO", message, { hint: NO_DEVICES.hint });
}
