/**
 * A site's copy of the guest's volume. A replica first stages incoming blocks in a journal and then
 * applies the whole batch, so a crash never leaves a state that the source did not have.
 *
 * This code runs inside the machine (the sandbox that executes the guest), so a pair of hosts
 * mirrors its writes like the guest's own. The machine calls `recoverCopy` at boot, and `serveCopy`
 * for each request of its host. A machine that must wait for its disk runs the same code in turns.
 *
 * Volume 0 is the guest's. Volume 1 holds the site record, the journal's header, its index of
 * addresses, and one journal slot for each guest block. Rule numbers refer to
 * docs/internals/protocol.
 */

import { sumOfBlock, sumOfWords } from "../block-sum.ts";
import { invariant } from "../invariant.ts";
import { atOnce } from "../turns.ts";
import { BLOCK_SIZE, type Lba, SECTOR_SIZE } from "../units.ts";
import type {
  Block,
  BlockAddress,
  CopyReply,
  CopyRequest,
  Origin,
  SiteRecord,
  Sums,
} from "./contract/messages.ts";

export const GUEST_VOLUME = 0;
export const DR_VOLUME = 1;

// Addresses on volume 1.
const RECORD_LBA = 0;
const HEADER_LBA = 1;
const INDEX_LBA = 2;
const INDEX_ENTRY_SIZE = 4;
const ENTRIES_PER_BLOCK = BLOCK_SIZE / INDEX_ENTRY_SIZE;
/** Divides `ENTRIES_PER_BLOCK`, so that a turn needs one block of the index. */
const SLOTS_PER_TURN = 128;
const ZEROS = new Uint8Array(BLOCK_SIZE);

const BLANK_RECORD: SiteRecord = {
  role: "replica",
  epoch: 0,
  isForced: false,
  hasUnshipped: false,
  dataEpoch: 0,
  lineage: "",
  parentEpoch: 0,
};

/** Writes between two flushes may reach the disk in any order, torn at sector boundaries. */
export interface CopyDevice {
  readonly guestBlocks: number;
  /** A view that the next write may change. Undefined for a block that was never written. */
  peek(volume: number, lba: Lba): Uint8Array | undefined;
  write(volume: number, lba: Lba, data: Uint8Array): void;
  flush(): void;
}

type CopyReader = Pick<CopyDevice, "guestBlocks" | "peek">;

/** Blocks that a task peeks at in its next turn. */
export interface Needed {
  readonly volume: number;
  readonly lbas: readonly Lba[];
}

/** A turn reads and writes a bounded number of blocks, however large the journal is. */
export type CopyTask<Result> = Generator<Needed, Result>;
export type Found = Pick<CopyReply, "sums" | "blocks">;

interface JournalHeader extends Origin {
  readonly count: number;
  /** Covers the address and contents of each slot, so a half-written journal is ignored. */
  readonly sum: number;
}

type Request<Kind> = Extract<CopyRequest, { readonly kind: Kind }>;

const firstSlot = (guestBlocks: number): Lba =>
  INDEX_LBA + Math.ceil(guestBlocks / ENTRIES_PER_BLOCK);
const indexBlock = (slot: number): Lba => INDEX_LBA + Math.floor(slot / ENTRIES_PER_BLOCK);
const indexOffset = (slot: number): number => (slot % ENTRIES_PER_BLOCK) * INDEX_ENTRY_SIZE;
const viewOf = (block: Uint8Array): DataView => new DataView(block.buffer, block.byteOffset);

export const drVolumeBlocks = (guestBlocks: number): number => firstSlot(guestBlocks) + guestBlocks;

export function readRecord(device: CopyReader): SiteRecord {
  return readJson<SiteRecord>(device, RECORD_LBA) ?? BLANK_RECORD;
}

export function* loadRecord(device: CopyDevice): CopyTask<SiteRecord> {
  yield { volume: DR_VOLUME, lbas: [RECORD_LBA] };
  return readRecord(device);
}

export function recoverCopy(device: CopyDevice): void {
  atOnce(recoverInTurns(device));
}

export function serveCopy(device: CopyDevice, request: CopyRequest): Found {
  if (request.kind === "sums") return { sums: checksumsOf(device, request) };
  return atOnce(serveInTurns(device, request));
}

/** Finishes applying a committed batch that a crash interrupted (rule DR2). Call it at boot. */
export function* recoverInTurns(device: CopyDevice): CopyTask<void> {
  yield { volume: DR_VOLUME, lbas: [HEADER_LBA] };
  const header = readJson<JournalHeader>(device, HEADER_LBA);
  if (header === null) return;
  if ((yield* journalChecksum(device, header.count)) === header.sum) yield* apply(device, header);
}

/** Leaves out `sums`, which a host can answer without reading the blocks. */
export function* serveInTurns(
  device: CopyDevice,
  request: Exclude<CopyRequest, Request<"sums">>,
): CopyTask<Found> {
  if (request.kind === "stage") yield* stage(device, request);
  if (request.kind === "assign") yield* assign(device, request);
  if (request.kind === "discard") yield* discard(device, request);
  if (request.kind !== "read") return {};
  yield { volume: GUEST_VOLUME, lbas: request.lbas };
  const read = (lba: Lba): Uint8Array => new Uint8Array(device.peek(GUEST_VOLUME, lba) ?? ZEROS);
  return { blocks: request.lbas.map((lba) => ({ lba, data: read(lba) })) };
}

function checksumsOf(device: CopyDevice, { first, count }: Request<"sums">): Sums {
  const sums: [Lba, number][] = [];
  for (let lba = first; lba < Math.min(first + count, device.guestBlocks); lba += 1) {
    const data = device.peek(GUEST_VOLUME, lba);
    if (data !== undefined) sums.push([lba, sumOfBlock(data)]);
  }
  return sums;
}

function* stage(device: CopyDevice, { blocks, slots, commit }: Request<"stage">): CopyTask<void> {
  yield { volume: DR_VOLUME, lbas: [RECORD_LBA, ...new Set(slots.map(indexBlock))] };
  invariant(readRecord(device).role === "replica", "only a replica stages blocks");
  const index = new Map<Lba, Uint8Array>();
  for (const [position, { lba, data }] of blocks.entries()) {
    const slot = slots[position];
    invariant(slot !== undefined, "every staged block has a slot");
    device.write(DR_VOLUME, firstSlot(device.guestBlocks) + slot, data);
    const indexLba = indexBlock(slot);
    const entries =
      index.get(indexLba) ?? new Uint8Array(device.peek(DR_VOLUME, indexLba) ?? ZEROS);
    viewOf(entries).setUint32(indexOffset(slot), lba, true);
    index.set(indexLba, entries);
  }
  for (const [indexLba, entries] of index) device.write(DR_VOLUME, indexLba, entries);
  if (commit === null) return;
  const header = { ...commit, sum: yield* journalChecksum(device, commit.count) };
  writeJson(device, HEADER_LBA, header);
  device.flush();
  yield* apply(device, header);
}

/** Copies a committed batch from the journal to the guest's volume. Repeating it is harmless. */
function* apply(device: CopyDevice, { count, dataEpoch, lineage }: JournalHeader): CopyTask<void> {
  yield* eachSlot(device, count, ({ lba, data }) => device.write(GUEST_VOLUME, lba, data));
  const record = yield* loadRecord(device);
  if (record.dataEpoch !== dataEpoch)
    writeJson(device, RECORD_LBA, { ...record, dataEpoch, lineage });
  device.flush();
  // Otherwise the next boot would read and apply a whole catch-up again.
  if (count > SLOTS_PER_TURN) clearJournal(device);
}

function clearJournal(device: CopyDevice): void {
  writeJson(device, HEADER_LBA, null);
  device.flush();
}

/** Every committed batch has been applied, so the journal holds nothing that the copy needs. */
function* discard(device: CopyDevice, { lbas }: Request<"discard">): CopyTask<void> {
  const record = yield* loadRecord(device);
  invariant(record.role === "replica", "only a replica has a journal");
  clearJournal(device);
  for (const lba of lbas) {
    if (lba === RECORD_LBA) writeJson(device, lba, record);
    else device.write(DR_VOLUME, lba, new Uint8Array(BLOCK_SIZE));
  }
  device.flush();
}

/** The blocks that `isRepairable` peeks at. */
export const SITE_METADATA: readonly BlockAddress[] = [
  { volume: DR_VOLUME, lba: RECORD_LBA },
  { volume: DR_VOLUME, lba: HEADER_LBA },
];

/** Whether this is a replica that can boot without the blocks, and then replace them. */
export function isRepairable(device: CopyReader, corrupt: readonly BlockAddress[]): boolean {
  const { role, hasUnshipped } = readRecord(device);
  const count = readJson<JournalHeader>(device, HEADER_LBA)?.count ?? 0;
  const slots = firstSlot(device.guestBlocks);
  const isReadAtBoot = ({ volume, lba }: BlockAddress): boolean =>
    volume === DR_VOLUME && (lba < slots ? lba <= indexBlock(count - 1) : lba < slots + count);
  return role === "replica" && !hasUnshipped && !corrupt.some(isReadAtBoot);
}

/** Persists a new role for this site. */
function* assign(device: CopyDevice, { to, lineage }: Request<"assign">): CopyTask<void> {
  const record = yield* loadRecord(device);
  // Once the guest has written, replaying the last batch would undo its writes.
  clearJournal(device);
  const promoted = {
    parentEpoch: record.dataEpoch,
    dataEpoch: to.epoch,
    lineage: record.lineage || lineage,
  };
  writeJson(device, RECORD_LBA, { ...record, ...to, ...(to.role === "active" ? promoted : {}) });
  device.flush();
}

function* eachSlot(
  device: CopyDevice,
  count: number,
  visit: (block: Block, slot: number) => void,
): CopyTask<void> {
  const read = (lba: Lba): Uint8Array => device.peek(DR_VOLUME, lba) ?? ZEROS;
  const lbaOf = (slot: number): Lba => firstSlot(device.guestBlocks) + slot;
  for (let first = 0; first < count; first += SLOTS_PER_TURN) {
    const length = Math.min(SLOTS_PER_TURN, count - first);
    const slots = Array.from({ length }, (_, index) => first + index);
    yield { volume: DR_VOLUME, lbas: [indexBlock(first), ...slots.map(lbaOf)] };
    const index = viewOf(read(indexBlock(first)));
    for (const slot of slots)
      visit({ lba: index.getUint32(indexOffset(slot), true), data: read(lbaOf(slot)) }, slot);
  }
}

function* journalChecksum(device: CopyDevice, count: number): CopyTask<number> {
  const words = new Uint32Array(2 * count);
  yield* eachSlot(device, count, ({ lba, data }, slot) =>
    words.set([lba, sumOfBlock(data)], 2 * slot),
  );
  return sumOfWords(words, 0, words.length);
}

/** Null for a blank block, and for a corrupt one that `force-boot --damaged` accepted. */
function readJson<Value>(device: CopyReader, lba: Lba): Value | null {
  const block = device.peek(DR_VOLUME, lba) ?? ZEROS;
  try {
    return JSON.parse(new TextDecoder().decode(block.subarray(0, block.indexOf(0)))) as Value;
  } catch {
    return null;
  }
}

function writeJson(device: CopyDevice, lba: Lba, value: SiteRecord | JournalHeader | null): void {
  const block = new Uint8Array(BLOCK_SIZE);
  const { written } = new TextEncoder().encodeInto(JSON.stringify(value), block);
  invariant(written < SECTOR_SIZE, "a record fits one sector, so it is written atomically");
  device.write(DR_VOLUME, lba, block);
}
