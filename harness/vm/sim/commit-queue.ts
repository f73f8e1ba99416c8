/**
 * Group commit for a simulated host's disk, like node/io/shared/disk/host-disk.ts on a real one. The host
 * passes in the disk operations of its protocol code, and gets the completions through `dispatch`.
 *
 * Commits that arrive during a flush share the next one. The host's metadata has two slots on disk.
 * Only a batch's newest metadata is written, so a crash never puts both slots at risk.
 */

import type { DiskOp } from "../../../node/core/disk/ops.ts";
import type { DiskStore } from "../../../node/core/disk/store.ts";
import type { VolumeId } from "../../../node/core/identity.ts";
import type { Lba } from "../../../node/core/units.ts";
import { attempt } from "../../../node/ports/disk.ts";
import type { SimDisk } from "../../bed/sim/disk.ts";
import type { Draws } from "../../bed/sim/draws.ts";
import type { World } from "../../bed/sim/world.ts";
import type { HostInput } from "./host-input.ts";

type Only = Parameters<DiskStore["verifyOnly"]>[0];

export type CommitQueue = ReturnType<typeof createCommitQueue>;

export interface CommitQueueOptions {
  readonly disk: Pick<SimDisk, "flush">;
  readonly store: DiskStore;
  readonly draws: Draws;
  /** Whether the owning process is alive. */
  readonly isAlive: () => boolean;
  readonly dispatch: (event: HostInput) => void;
}

/** The duration of reading all volumes for a boot, and of reading single blocks. */
const READ_US = { min: 800, max: 3_000 } as const;
const READ_BLOCKS_US = { min: 20, max: 200 } as const;
/** The share of block reads that are slow. */
const SLOW_READ = { perMille: 300, maxUs: 5_000 } as const;

export function createCommitQueue({ clock, processingMs }: World, options: CommitQueueOptions) {
  const { disk, store, draws, isAlive, dispatch } = options;
  let waiting: { readonly token: number; readonly ops: readonly DiskOp[] }[] = [];
  const reads: (() => void)[] = [];
  /** Block reads that wait until the commits before them are in the cache. */
  const blockReads: (() => void)[] = [];
  let isFlushing = false;

  function continueQueues(): void {
    if (isFlushing || !isAlive()) return;
    if (waiting.length > 0) flushNext();
    else for (const action of reads.splice(0)) action();
  }

  function flushNext(): void {
    const batch = waiting;
    waiting = [];
    isFlushing = true;
    const [first] = batch;
    store.apply(
      batch.length === 1 && first !== undefined ? first.ops : batch.flatMap(({ ops }) => ops),
    );
    disk.flush((error) => {
      for (const { token } of batch) {
        dispatch(
          error === null
            ? { kind: "disk-done", token }
            : { kind: "disk-failed", token, code: error },
        );
      }
      isFlushing = false;
      for (const due of blockReads.splice(0)) due();
      continueQueues();
    });
  }

  /** The result is delayed after the read, so later writes can make it stale. */
  function readBlocks(token: number, volume: VolumeId, lbas: readonly Lba[]): void {
    const durationUs = processingMs === undefined ? drawBlockReadUs(draws) : READ_BLOCKS_US.min;
    const readAfterUs = draws.below(durationUs);
    clock.after(readAfterUs, () => {
      if (!isAlive()) return;
      const blocks = attempt(() => store.readBlocks(volume, lbas));
      clock.after(durationUs - readAfterUs, () => {
        if (!isAlive()) return;
        dispatch(
          "error" in blocks ? failureOf(token, blocks) : { kind: "blocks-read", token, blocks },
        );
      });
    });
  }

  function read(token: number, only?: Only): void {
    clock.after(draws.between(READ_US.min, READ_US.max), () => {
      if (!isAlive()) return;
      const all = attempt(() => (only === undefined ? store.readAll() : store.verifyOnly(only)));
      dispatch("error" in all ? failureOf(token, all) : { kind: "volumes-read", token, ...all });
    });
  }

  return {
    commit(token: number, ops: readonly DiskOp[]): void {
      waiting.push({ token, ops });
      continueQueues();
    },
    /** Reflects every earlier commit, whether durable or not. */
    readBlocks(token: number, volume: VolumeId, lbas: readonly Lba[]): void {
      if (waiting.length > 0) blockReads.push(() => readBlocks(token, volume, lbas));
      else readBlocks(token, volume, lbas);
    },
    /** Reads once every earlier commit is durable. */
    readAll(token: number, only?: Only): void {
      reads.push(() => read(token, only));
      continueQueues();
    },
    whenIdle(action: () => void): void {
      reads.push(action);
      continueQueues();
    },
    isIdle: (): boolean => !isFlushing && waiting.length === 0 && reads.length === 0,
  };
}

export function drawBlockReadUs(draws: Draws): number {
  const isSlow = draws.chance(SLOW_READ.perMille);
  return draws.between(READ_BLOCKS_US.min, isSlow ? SLOW_READ.maxUs : READ_BLOCKS_US.max);
}

function failureOf(token: number, { error }: { readonly error: string }): HostInput {
  return { kind: "disk-failed", token, code: error };
}
