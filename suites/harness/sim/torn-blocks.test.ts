/**
 * A torn block can equal another version of itself byte for byte. The simulator's invariants must
 * accept that, and still reject a disk that really returns to that version.
 *
 * `peerCurrent` requires that an in-sync copy holds every completed write. `bootHoldsAcknowledged`
 * requires that the VM boots with every write that a client has seen. Both consult the ledger,
 * which records the VM's writes. A block's intent bit is its entry in the write-intent log.
 */

import { crc32 } from "node:zlib";
import t from "tap";
import { createClock } from "../../../harness/bed/sim/clock.ts";
import { SimDisk } from "../../../harness/bed/sim/disk.ts";
import { forkDraws } from "../../../harness/bed/sim/draws.ts";
import { bootHoldsAcknowledged } from "../../../harness/systems/pair/invariants/acknowledged.ts";
import { learnTorn, peerCurrent } from "../../../harness/systems/pair/invariants/copies.ts";
import { DiskImage } from "../../../harness/systems/pair/invariants/disk-image.ts";
import { Ledger } from "../../../harness/systems/pair/invariants/ledger.ts";
import { sumOfBlock } from "../../../node/core/block-sum.ts";
import type { DiskOp } from "../../../node/core/disk/ops.ts";
import { createStore } from "../../../node/core/disk/store.ts";
import { BLOCK_SIZE, SECTOR_SIZE } from "../../../node/core/units.ts";
import { BOOT, look, NOTHING_DONE, OUTPUT, X } from "./forged.ts";

const blockOf = (first: number, second: number): Uint8Array =>
  new Uint8Array(BLOCK_SIZE).fill(first, 0, SECTOR_SIZE).fill(second, SECTOR_SIZE, 2 * SECTOR_SIZE);

/** A log block grows and is then reused. GROWN's first sector and REUSED's second make SHORT. */
const SHORT = blockOf(1, 0);
const GROWN = blockOf(1, 2);
const REUSED = blockOf(3, 0);
const COMPLETED = new Map([[X, 2]]);
const IDENTITY = { cluster: "c", host: "b", vm: "vm1", volumes: [{ id: 0, blocks: 64 }] };

const opOf = (data: Uint8Array): DiskOp => ({
  op: "block",
  volume: 0,
  lba: X,
  data,
  sum: sumOfBlock(data),
});

/** The guest wrote all three versions, and a client saw the second. */
function ledgerOfThree() {
  const ledger = new Ledger();
  const writes = [SHORT, GROWN, REUSED].map((data, at) => {
    const number = at + 1;
    return { number, epoch: number, cause: 1, volume: 0, lba: X, data, sum: sumOfBlock(data) };
  });
  ledger.begin(BOOT);
  const outputs = [{ ...OUTPUT, barrier: 2 }];
  ledger.execute(BOOT, { ...NOTHING_DONE, writes, flushes: 3, outputs });
  ledger.release(BOOT, OUTPUT);
  return ledger;
}

/** A simulated disk that holds GROWN, with its intent bit set. */
function hostWith(seed: number) {
  const clock = createClock(forkDraws(seed, "ties"));
  const draws = forkDraws(seed, "disk");
  const disk = new SimDisk({ clock, draws, landed: (ranges) => void image.land(ranges) });
  const image = new DiskImage(disk.source("b"));
  const store = createStore(disk, crc32, IDENTITY);
  const persist = (...ops: readonly DiskOp[]): void => {
    store.apply(ops);
    disk.flush(() => undefined);
    while (clock.next() !== null) clock.step();
  };
  const opened = store.open();
  if (opened.ok) opened.finishFormat?.();
  persist();
  persist({ op: "intents", volume: 0, set: [0], clear: [] }, opOf(GROWN));
  return { host: { ...look("b"), image }, disk, store, persist };
}

/** Finds a seed at which the disk writes back just the sectors of REUSED that recreate SHORT. */
function tornHost(): ReturnType<typeof hostWith> {
  for (let seed = 1; seed <= 1_000; seed += 1) {
    const made = hostWith(seed);
    made.store.apply([opOf(REUSED)]);
    if (made.host.image.sum(X) === sumOfBlock(SHORT)) return made;
  }
  throw new Error("no seed tears the block into its first version");
}

const bootsWith = (data: Uint8Array) => [{ volume: 0, lba: X, data }];

await t.test("peer-current accepts a write in progress that equals an old version", async (t) => {
  const { host, persist } = tornHost();
  const ledger = ledgerOfThree();
  t.equal(peerCurrent([host], ledger, COMPLETED, [X]), null);
  persist();
  t.equal(host.image.sum(X), sumOfBlock(REUSED));
  t.equal(peerCurrent([host], ledger, COMPLETED, [X]), null);
  persist(opOf(SHORT));
  t.match(peerCurrent([host], ledger, COMPLETED, [X]), /holds version 1 .* version 2 is complete/);
});

await t.test("without its intent bit, such a block counts as the old version", async (t) => {
  const { host, disk, persist } = tornHost();
  disk.powerOff();
  persist({ op: "intents", volume: 0, set: [], clear: [0] });
  t.match(peerCurrent([host], ledgerOfThree(), COMPLETED, [X]), /holds version 1/);
});

await t.test("such a block may survive a power failure, and be booted", async (t) => {
  const { host, disk, persist } = tornHost();
  const ledger = ledgerOfThree();
  t.match(bootHoldsAcknowledged("b", ledger, bootsWith(SHORT)), /version 2 was acknowledged/);
  disk.powerOff();
  learnTorn(host, ledger, [X]);
  t.equal(bootHoldsAcknowledged("b", ledger, bootsWith(SHORT)), null);
  persist(opOf(SHORT), { op: "intents", volume: 0, set: [], clear: [0] });
  t.equal(peerCurrent([host], ledger, COMPLETED, [X]), null, "also after it is rewritten whole");
  t.match(peerCurrent([host], ledger, new Map([[X, 4]]), [X]), /version 4 is complete/);
});

await t.test("a power failure does not excuse an old version written whole", async (t) => {
  const { host, disk, persist } = hostWith(1);
  const ledger = ledgerOfThree();
  persist(opOf(SHORT));
  disk.powerOff();
  learnTorn(host, ledger, [X]);
  t.match(peerCurrent([host], ledger, COMPLETED, [X]), /holds version 1/);
  t.match(bootHoldsAcknowledged("b", ledger, bootsWith(SHORT)), /boots with version 1/);
});
