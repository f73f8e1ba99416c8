/** Defines the guest of `swarm/native` at Level 3, which stands in for a VM image in the simulator. */
import { CHECKPOINT_TRAITS } from "../../../../node/core/machine/traits.ts";
import type { SimulatedGuest } from "./guest.ts";
import { CHECKPOINTED } from "./image/checkpoints.ts";
import { kv } from "./kv.ts";
import { supportExcept } from "./support.ts";
import { uncached } from "./uncached.ts";

export const checkpointed: SimulatedGuest = {
  ...kv,
  kind: "simulated",
  name: "checkpointed",
  summary: "the key-value guest under a simulated emulator, replicated by checkpoints",
  ...supportExcept({ ...uncached.refusals, level3: undefined, steps: CHECKPOINTED.steps }),
  simulatedAs: CHECKPOINT_TRAITS,
};
