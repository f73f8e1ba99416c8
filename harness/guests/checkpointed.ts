/** Defines the guest of `swarm/native` at Level 3, which stands in for a VM image in the simulator. */
import { CHECKPOINT_TRAITS } from "../../node/core/machine/traits.ts";
import type { SimulatedGuest } from "./guest.ts";
import { CHECKPOINTED } from "./image/checkpoints.ts";
import { kv } from "./kv.ts";
import { supportExcept } from "./support.ts";
import { uncached } from "./uncached.ts";

const PAIR_ONLY = { why: "it runs only on a pair", instead: "Use another guest." };

export const checkpointed: SimulatedGuest = {
  ...kv,
  kind: "simulated",
  name: "checkpointed",
  summary: "the key-value guest under a simulated emulator, replicated by checkpoints",
  ...supportExcept({
    ...uncached.refusals,
    level1: PAIR_ONLY,
    dr: PAIR_ONLY,
    level3: undefined,
    steps: CHECKPOINTED.steps,
  }),
  simulatedAs: CHECKPOINT_TRAITS,
};
