/**
 * One VM's disk on a host, with group commit. One flush runs at a time, and commits submitted
 * meanwhile share the next. A flush writes only its newest metadata page, so the two page slots are
 * never at risk together.
 */

import { crc32 } from "node:zlib";
import { layoutOf, type VmLayout } from "../core/disk/layout.ts";
import type { DiskContents, DiskOp } from "../core/disk/ops.ts";
import type { Page } from "../core/disk/page.ts";
import type { VerifiedBlock } from "../core/disk/read-blocks.ts";
import type { ScrubSlice } from "../core/disk/scrub.ts";
import { isBlank } from "../core/disk/slots.ts";
import { type BadBlock, createStore, type DiskCheck, type DiskStore } from "../core/disk/store.ts";
import type { HostId, VmId, VolumeId } from "../core/identity.ts";
import type { BootBlock, VolumeShape } from "../core/machine/entry.ts";
import { BLOCK_SIZE, BLOCKS_PER_EXTENT, type Lba } from "../core/units.ts";
import { attempt } from "../ports/disk.ts";
import { EndProcess } from "./end-process.ts";
import type { FileDevice } from "./file-device.ts";

export interface VolumesRead {
  readonly blocks: readonly BootBlock[];
  readonly bad: readonly BadBlock[];
}

export interface HostDisk {
  readonly contents: DiskContents;
  readonly isIdle: boolean;
  /** Commits complete in submission order. */
  commit(ops: readonly DiskOp[], done: (error: string | null) => void): void;
  /** Reflects every earlier commit, whether durable or not. */
  readBlocks(
    volume: VolumeId,
    lbas: readonly Lba[],
    done: (read: readonly VerifiedBlock[] | { readonly error: string }) => void,
  ): void;
  /** Reads once every earlier commit is durable. An unreadable disk yields an error. */
  readAll(done: (read: VolumesRead | { readonly error: string }) => void): void;
  /**
   * Reopens the disk after a failure and loads it as at a start, formatting a blank one. Waits
   * for earlier commits, so it does not complete while the disk is stalled.
   */
  reload(done: (loaded: Loaded) => void): void;
  /** Reopens a failed disk and tests one read, write and flush. Waits for earlier commits. */
  probe(done: (error: string | null) => void): void;
  check(slice: ScrubSlice): DiskCheck | { readonly error: string };
}

type Loaded = { readonly contents: DiskContents } | { readonly error: string };

export interface DiskOwner {
  readonly cluster: string;
  readonly host: HostId;
  readonly vm: VmId;
  readonly volumes: readonly VolumeShape[];
}

/**
 * @throws EndProcess diskFailed when the disk has another owner, or can be neither read nor
 *   formatted
 */
export async function openHostDisk(
  device: FileDevice,
  owner: DiskOwner,
  isClean: (page: Page | null) => boolean = () => false,
): Promise<HostDisk> {
  const store = createStore(device, crc32, owner);
  const loaded = await load(device, store, owner);
  if ("error" in loaded) throw new EndProcess("diskFailed", loaded.error);
  const { contents } = loaded;
  const found = isClean(contents.page) ? { ...contents, isClean: true } : contents;
  return createHostDisk(device, store, owner, found);
}

async function load(device: FileDevice, store: DiskStore, owner: DiskOwner): Promise<Loaded> {
  const opened = attempt(() => {
    const found = store.open();
    if (found.ok && found.seal === null) {
      writeAgain(device, store, { layout: layoutOf(owner), contents: found.contents });
    }
    return found;
  });
  if ("error" in opened) return { error: `the disk cannot be read: ${opened.error}` };
  if (!opened.ok) return { error: `${opened.code}: ${opened.why}` };
  const flush = (): Promise<string | null> => new Promise((resolve) => device.flush(resolve));
  let error = await flush();
  if (error === null && opened.seal !== null) {
    opened.seal();
    error = await flush();
  }
  if (error !== null) return { error: `the first flush failed: ${error}` };
  return { contents: opened.contents };
}

/**
 * Rewrites everything that the previous incarnation's last flush may have covered. After a failed
 * flush, the kernel marks the unwritten pages clean. A later process then reads them and flushes
 * without an error, although the medium holds other data.
 *
 * This covers all metadata and the warm extents. It covers all data if the copy accepts blocks
 * without intent bits.
 */
function writeAgain(
  device: FileDevice,
  store: DiskStore,
  { layout, contents }: { readonly layout: VmLayout; readonly contents: DiskContents },
): void {
  const isAll = contents.page === null || contents.page.copy === "inconsistent";
  const written = isAll ? store.readAll().blocks : [];
  let end = 0;
  for (const { volume, blocks, data } of layout.volumes) {
    for (let at = end; at < data; at += BLOCK_SIZE) {
      const bytes = device.read(at, BLOCK_SIZE);
      if (!isBlank(bytes)) device.write(at, bytes);
    }
    end = data + BLOCK_SIZE * blocks;
    for (const block of written) {
      if (block.volume === volume) device.write(data + BLOCK_SIZE * block.lba, block.data);
    }
    for (const extent of isAll ? [] : (contents.intents.get(volume) ?? [])) {
      const from = data + BLOCK_SIZE * BLOCKS_PER_EXTENT * extent;
      const to = Math.min(end, from + BLOCK_SIZE * BLOCKS_PER_EXTENT);
      for (let at = from; at < to; at += BLOCK_SIZE) device.write(at, device.read(at, BLOCK_SIZE));
    }
  }
}

interface Waiting {
  readonly ops: readonly DiskOp[];
  readonly done: (error: string | null) => void;
}

/**
 * Limits a flush to the size of a mirror round. Otherwise a slow disk could complete nothing for so
 * long that it is declared failed.
 */
const OPS_A_FLUSH = 256;

/** How many leading commits fit in one flush. Always at least one. */
function countForFlush(commits: readonly Waiting[]): number {
  let size = 0;
  const rest = commits.findIndex(({ ops }, index) => {
    size += ops.length;
    return index > 0 && size > OPS_A_FLUSH;
  });
  return rest === -1 ? commits.length : rest;
}

function createHostDisk(
  device: FileDevice,
  store: DiskStore,
  owner: DiskOwner,
  contents: DiskContents,
): HostDisk {
  const commits: Waiting[] = [];
  const reads: (() => void)[] = [];
  let isFlushing = false;
  let reading = 0;
  /** Flushes that wrote blocks. */
  let written = 0;

  function flushNext(): void {
    const batch = commits.splice(0, countForFlush(commits));
    isFlushing = true;
    const ops = batch.flatMap((one) => one.ops);
    if (ops.some(({ op }) => op === "block")) written += 1;
    store.apply(ops);
    device.flush((error) => {
      for (const { done } of batch) done(error);
      isFlushing = false;
      continueQueues();
    });
  }

  function continueQueues(): void {
    if (!isFlushing && commits.length > 0) flushNext();
    while (!isFlushing && reads.length > 0) reads.shift()?.();
  }

  function whenFlushed(read: () => void): void {
    reads.push(read);
    continueQueues();
  }

  function exclusively<Result>(task: () => Promise<Result>, done: (result: Result) => void): void {
    whenFlushed(() => {
      isFlushing = true;
      void task().then((result) => {
        isFlushing = false;
        done(result);
        continueQueues();
      });
    });
  }

  /**
   * Reads for a few milliseconds per event loop turn, so that the host keeps replying to its peer.
   */
  function readOn(
    turns: ReturnType<DiskStore["readInTurns"]>,
    done: Parameters<HostDisk["readAll"]>[0],
    since = written,
  ): void {
    // A write since the first turn would make the snapshot inconsistent, so reread it in one go.
    const turn = attempt(() =>
      written === since ? turns.next() : { done: true as const, value: store.readAll() },
    );
    if (!("error" in turn) && turn.done !== true) {
      setImmediate(readOn, turns, done, since);
      return;
    }
    reading -= 1;
    done("error" in turn ? turn : withOwnBadBlocks(turn.value));
  }

  return {
    contents,
    get isIdle() {
      return !isFlushing && commits.length === 0 && reads.length === 0 && reading === 0;
    },
    commit(ops, done) {
      commits.push({ ops, done });
      continueQueues();
    },
    readBlocks(volume, lbas, done) {
      const read = (): void => done(attempt(() => store.readBlocks(volume, lbas)));
      // Commits queued behind the current flush are not in the cache yet.
      if (commits.length === 0) setImmediate(read);
      else commits.push({ ops: [], done: read });
    },
    readAll: (done) =>
      whenFlushed(() => {
        reading += 1;
        readOn(store.readInTurns(), done);
      }),
    reload: (done) =>
      exclusively(async () => attempt(() => device.reopen()) ?? load(device, store, owner), done),
    probe: (done) => exclusively(() => probe(device, store), done),
    check: (slice) => attempt(() => store.check(slice)),
  };
}

/** `blocks` are transferred to the machine, so `bad` needs buffers of its own. */
function withOwnBadBlocks({ blocks, bad }: VolumesRead): VolumesRead {
  return { blocks, bad: bad.map((block) => ({ ...block, data: block.data.slice() })) };
}

function probe(device: FileDevice, store: DiskStore): Promise<string | null> {
  const failure = attempt(() => {
    device.reopen();
    store.touch();
  });
  return new Promise((resolve) =>
    failure === undefined ? device.flush(resolve) : resolve(failure.error),
  );
}
