/** Defines the guests that stand in for a native program in the simulator. */
import { PROGRAM_TRAITS } from "../../node/core/machine/traits.ts";
import { HarnessError } from "../support/errors.ts";
import type { SimulatedGuest } from "./guest.ts";
import { supportExcept } from "./support.ts";

const NO_MEMORY = "the host has no access to a native program's memory";
const VOLUME_BLOCKS_MIN = 512;
const SIM_ONLY = { why: "it is a simulated program", instead: "Use --bed sim, or --guest redis." };

export const uncached: SimulatedGuest = {
  kind: "simulated",
  name: "uncached",
  summary: "a simulated native program that reads its disk for every request",
  ...supportExcept({
    level3: { why: NO_MEMORY, instead: "Use --level 2, or another guest." },
    vms: { why: "it runs only as a single VM", instead: "Leave --vms out." },
    local: SIM_ONLY,
    compose: SIM_ONLY,
    ssh: SIM_ONLY,
    steps: { "memory-bitflip": NO_MEMORY },
  }),
  simulatedAs: PROGRAM_TRAITS,
  client: { dialect: "uncached" },
  validate({ volumeBlocks }) {
    if (volumeBlocks >= VOLUME_BLOCKS_MIN) return;
    const message = `the guest uncached needs ${VOLUME_BLOCKS_MIN} blocks or more`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: "Raise topology.volumeBlocks." });
  },
};

export const erratic: SimulatedGuest = {
  ...uncached,
  name: "erratic",
  summary: "like uncached, but it also writes zeros over data and sometimes fails to start",
  isErratic: true,
};
