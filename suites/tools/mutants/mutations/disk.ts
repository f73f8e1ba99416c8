/**
 * Mutants (deliberate bugs) in what a power failure leaves on disk, and in how the next start
 * recovers it. `swarm/disk` names the random plans with disk faults.
 */
import type { Mutation } from "./mutation.ts";

export const DISK_MUTATIONS: readonly Mutation[] = [
  {
    name: "a bad block in a warm extent is sealed at start",
    rule: "P34",
    only: "swarm/disk",
    edits: [
      {
        file: "node/core/pair/host/start.ts",
        find: "hasNoPeer ? torn.sealable() : []",
        replace: "torn.list()",
      },
    ],
  },
  {
    name: "a truncated checksum table passes for unwritten blocks",
    rule: "P34",
    only: "swarm/disk",
    edits: [
      {
        file: "node/core/pair/host/start.ts",
        find: "disk.lostEntries > 0",
        replace: "disk.lostEntries < 0",
      },
    ],
  },
  {
    name: "the scrub does not verify the checksum table",
    rule: "P36",
    only: "swarm/disk",
    edits: [
      { file: "node/core/disk/scrub.ts", find: "!sums.verify(first, end)", replace: "false" },
    ],
  },
  {
    name: "a block whose checksum was erased reads as zeros",
    rule: "P36",
    edits: [
      {
        file: "node/core/disk/read-blocks.ts",
        find: "sums.entryOf(lba)",
        replace: "read(layout.sums + 16 * lba, 16).some(Boolean) ? sums.entryOf(lba) : null",
      },
    ],
    beyondPlans: {
      why: "Random plans replace a disk only after the scrub has repaired its peer's",
      suite: "suites/node/core/pair/health/scrub.test.ts",
    },
  },
  {
    name: "the metadata page is overwritten in place",
    rule: "two page slots",
    edits: [
      {
        file: "node/core/disk/store.ts",
        find: "slotOffset(disk.layout.page, disk.pageSequence)",
        replace: "disk.layout.page[0]",
      },
    ],
  },
  {
    name: "after a power failure the checksum table is not verified",
    rule: "P18",
    edits: [
      {
        file: "node/core/disk/verify.ts",
        find: "    sums[lba] = sum;\n",
        replace: '    sums[lba] = entry.kind === "written" ? entry.sum : sum;\n',
      },
      {
        file: "node/core/disk/verify.ts",
        find: "(mayBeTorn(lba) ? torn : corrupt).push",
        replace: "corrupt.push",
      },
    ],
  },
  {
    name: "a slow disk is given up although the peer's is no faster",
    rule: "P35",
    edits: [
      { file: "node/core/pair/health/failed-disk.ts", find: " || isPeerNoFaster", replace: "" },
    ],
    beyondPlans: {
      why: "Giving up a disk is safe, and no check requires redundancy while a fault lasts",
      suite: "suites/node/core/pair/health/slow-disks.test.ts",
    },
  },
  {
    name: "a torn block is repaired from a stale peer block",
    rule: "P34",
    edits: [
      {
        file: "node/core/pair/resync/torn.ts",
        find: "block?.sum !== corrupt.expectedSum(volume, lba)",
        replace: "block === null",
      },
    ],
    beyondPlans: {
      why: "A standalone host must tear a block just as its stale peer returns",
      suite: "suites/node/core/quick/pair/resync/torn-blocks.test.ts",
    },
  },
  {
    name: "a truncated standalone disk is sealed",
    rule: "P48",
    only: "swarm/disk",
    edits: [
      {
        file: "node/core/disk/file-length.ts",
        find: "if (missing.length === 0) return;",
        replace: "if (missing.length >= 0) return;",
      },
    ],
  },
  {
    name: "a restart forgets a corrupt block",
    rule: "P48",
    only: "swarm/disk",
    edits: [
      { file: "node/core/pair/host/reconcile.ts", find: "markCorruptIfDue(host);", replace: "" },
    ],
  },
  {
    name: "a resync begins although its source has a corrupt block",
    rule: "P49",
    only: "swarm/disk",
    edits: [
      { file: "node/core/pair/resync/source.ts", find: " || host.corrupt.count > 0", replace: "" },
      {
        file: "node/core/pair/resync/source.ts",
        find: "if (host.corrupt.count > 0) {",
        replace: "if (false) {",
      },
    ],
  },
  {
    name: "a standalone disk with erased blocks is sealed",
    rule: "P48",
    edits: [{ file: "node/core/pair/resync/torn.ts", find: "!isErased && ", replace: "" }],
    beyondPlans: {
      why: "Random plans erase no whole block of the only current copy",
      suite: "suites/node/core/quick/pair/resync/torn-blocks.test.ts",
    },
  },
  {
    name: "the only current disk stays out while it is slow",
    rule: "P23",
    edits: [{ file: "node/core/pair/health/disk-return.ts", find: " || isNeeded", replace: "" }],
    beyondPlans: {
      why: "The disk of a standalone host must fail, and then return slow",
      suite: "suites/node/core/quick/pair/health/disk-return.test.ts",
    },
  },
];
