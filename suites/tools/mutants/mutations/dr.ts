/** Mutants of asynchronous replication and promotion. */
import type { Mutation } from "./mutation.ts";

const only = "swarm/dr";

export const DR_MUTATIONS: readonly Mutation[] = [
  {
    name: "DR: catch-up skips blocks of which the replica has an older version",
    rule: "DR1",
    only,
    edits: [
      {
        file: "node/core/dr/shipper.ts",
        find: "(own.get(lba) ?? ZERO_BLOCK_SUM) !== (other.get(lba) ?? ZERO_BLOCK_SUM)",
        replace: "(other.get(lba) ?? ZERO_BLOCK_SUM) === ZERO_BLOCK_SUM",
      },
    ],
  },
  {
    name: "DR: a planned failover does not wait for the final batch",
    rule: "DR5",
    only: "dr/planned-failover",
    edits: [
      {
        file: "node/core/dr/receiver.ts",
        find: 'this.hasAllWrites ||= end === "final";',
        replace: "this.hasAllWrites ||= this.#hasRequestedRelease;",
      },
    ],
  },
  {
    name: "DR: the switch follows a returning site",
    rule: "DR6",
    only,
    edits: [
      {
        file: "node/core/switch/ranking.ts",
        find: "isAccepted: epochs > 0,",
        replace: "isAccepted: true,",
      },
    ],
  },
];
