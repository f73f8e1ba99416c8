/**
 * One VM's disk on a host, with group commit. host-driver.ts performs the protocol's disk
 * operations through `HostDisk`. One flush runs at a time, and commits submitted meanwhile share
 * the next.
 *
 * The metadata page holds the host's persisted protocol state, and has two slots on disk. A flush
 * writes only its newest page, so a crash never puts both slots at risk.
 */

import { crc32 } from "node:zlib";
import type { DiskContents, DiskOp } from "../../../core/disk/ops.ts";
import type { Page } from "../../../core/disk/page.ts";
import type { VerifiedBlock } from "../../../core/disk/read-blocks.ts";
import type { BlockRun, VerifiedRange } from "../../../core/disk/read-range.ts";
import type { ScrubSlice } from "../../../core/disk/scrub.ts";
import {
  type BadBlock,
  createStore,
  type DiskCheck,
  type DiskStore,
} from "../../../core/disk/store.ts";
import type { HostId, VmId, VolumeId } from "../../../core/identity.ts";
import type { BootBlock, VolumeShape } from "../../../core/machine/entry.ts";
import type { Lba } from "../../../core/units.ts";
import { attempt } from "../../../ports/disk.ts";
import { EndProcess } from "../process/end-process.ts";
import type { FileDevice } from "./file-device.ts";
import { type Loaded, loadDisk } from "./load-disk.ts";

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
  /**
   * Reads once every earlier commit is durable. An unreadable disk yields an error.
   * @param only verify just these blocks, and load none
   */
  readAll(
    done: (read: VolumesRead | { readonly error: string }) => void,
    only?: readonly Pick<BootBlock, "volume" | "lba">[],
  ): void;
  /** Reflects every commit that is durable, and perhaps later ones. */
  readRange(volume: VolumeId, run: BlockRun): VerifiedRange | { readonly error: string };
  readonly sumsOf: DiskStore["sumsOf"];
  /**
   * Reopens the disk after a failure and loads it as at a start, formatting a blank one. Waits
   * for earlier commits, so it does not complete while the disk is stalled.
   */
  reload(done: (loaded: Loaded) => void): void;
  /** Reopens a failed disk and tests one read, write and flush. Waits for earlier commits. */
  probe(done: (error: string | null) => void): void;
  check(slice: ScrubSlice): DiskCheck | { readonly error: string };
}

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
  const loaded = await loadDisk(device, store, owner);
  if ("error" in loaded) throw new EndProcess("diskFailed", loaded.error);
  const { contents } = loaded;
  const found = isClean(contents.page) ? { ...contents, isClean: true } : contents;
  return createHostDisk(device, store, owner, found);
}

interface Waiting {
  readonly ops: readonly DiskOp[];
  readonly done: (error: string | null) => void;
}

/**
 * Limits a flush to the size of one batch of mirrored writes. Otherwise a slow disk could complete
 * nothing for so long that it is declared failed.
 */
const OPS_PER_FLUSH = 256;

/** How many leading commits fit in one flush. Always at least one. */
function countForFlush(commits: readonly Waiting[]): number {
  let size = 0;
  const rest = commits.findIndex(({ ops }, index) => {
    size += ops.length;
    return index > 0 && size > OPS_PER_FLUSH;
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
    readAll: (done, only) =>
      whenFlushed(() => {
        if (only !== undefined) return done(attempt(() => store.verifyOnly(only)));
        const since = written;
        reading += 1;
        return readInTurns(
          store,
          () => written !== since,
          (read) => {
            reading -= 1;
            done(read);
          },
        );
      }),
    readRange: (volume, run) => attempt(() => store.readRange(volume, run)),
    sumsOf: (volume) => store.sumsOf(volume),
    reload: (done) =>
      exclusively(
        async () => attempt(() => device.reopen()) ?? loadDisk(device, store, owner),
        done,
      ),
    probe: (done) => exclusively(() => probe(device, store), done),
    check: (slice) => attempt(() => store.check(slice)),
  };
}

/** Reads for a few milliseconds per event loop turn, so that the host keeps replying to its peer. */
function readInTurns(
  store: DiskStore,
  wasWritten: () => boolean,
  done: Parameters<HostDisk["readAll"]>[0],
  turns = store.readInTurns(),
): void {
  // A write since the first turn would make the snapshot inconsistent, so reread it in one go.
  const turn = attempt(() =>
    wasWritten() ? { done: true as const, value: store.readAll() } : turns.next(),
  );
  if ("error" in turn) done(turn);
  else if (turn.done === true) done(withOwnBadBlocks(turn.value));
  else setImmediate(readInTurns, store, wasWritten, done, turns);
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
