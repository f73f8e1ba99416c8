/** Defines the guest of `swarm/native`, which stands in for a native program in the simulator. */
import { PROGRAM_TRAITS } from "../../../../node/core/machine/traits.ts";
import { HarnessError } from "../../../support/errors.ts";
import type { GuestDefinition } from "./guest.ts";

const NO_MEMORY = "the host has no access to a native program's memory";
const VOLUME_BLOCKS_MIN = 512;

export const uncached: GuestDefinition = {
  name: "uncached",
  summary: "a simulated native program that reads its disk for every request",
  beds: ["sim"],
  simulatedAs: PROGRAM_TRAITS,
  client: { dialect: "uncached" },
  unsupported: { "memory-bitflip": NO_MEMORY },
  validate({ level, system = "pair", dr, vms = [], volumeBlocks }) {
    const isPlainPair = level === 2 && system === "pair" && dr === undefined && vms.length <= 1;
    if (isPlainPair && volumeBlocks >= VOLUME_BLOCKS_MIN) return;
    const message = `the guest uncached runs only as the one VM of a Level 2 pair, on ${VOLUME_BLOCKS_MIN} blocks or more`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: "Use --level 2, or another guest." });
  },
};
