/**
 * Performs the disk operations that a simulated host's protocol code requests, and delivers their
 * results as events. sim-host.ts creates one driver each time the host's process starts.
 */

import type { DiskContents } from "../../../../node/core/disk/ops.ts";
import type { Block } from "../../../../node/core/dr/contract/messages.ts";
import type { DiskEffect } from "../../../../node/core/pair/contract/contract.ts";
import { attempt } from "../../../../node/ports/disk.ts";
import type { World } from "../../../bed/sim/world.ts";
import {
  type CommitQueueOptions,
  createCommitQueue,
  drawBlockReadUs,
} from "../../../vm/sim/commit-queue.ts";

type Failed = (code: string, why: string) => void;

export type HostDisk = ReturnType<typeof createHostDisk>;

interface Options extends CommitQueueOptions {
  readonly host: string;
  /** Drops the disk's write cache and clears its failed state. */
  readonly reopen: () => void;
  /** The volume of a replaced site is durable in a file. */
  readonly saved: (blocks: readonly Block[]) => void;
  /** The scrub, a background check of the disk, has advanced by this many block addresses. */
  readonly scrubbed: (blocks: number) => void;
}

const SAVE_US = 5_000;
const CHECK_US = 100;

export function createHostDisk(world: World, options: Options) {
  const { store, disk, dispatch: deliver, isAlive } = options;
  const queue = createCommitQueue(world, options);
  const later = (span: number, action: () => void): void => {
    world.clock.after(span, () => {
      if (isAlive()) action();
    });
  };
  const save = createSaver(options);
  const probed = (error: string | null): void => deliver({ kind: "disk-probed", error });
  const probe = (): void => {
    options.reopen();
    const failure = attempt(() => {
      store.touch();
      return null;
    });
    if (failure === null) disk.flush(probed);
    else probed(failure.error);
  };
  const reload = (): void =>
    load(options, (contents) => deliver({ kind: "start", disk: contents, ids: [] }), probed);
  return {
    load: (done: (contents: DiskContents) => void, failed: Failed): void =>
      load(options, done, failed),
    sumsOf: store.sumsOf,
    isIdle: (): boolean => queue.isIdle(),
    perform(effect: DiskEffect) {
      switch (effect.kind) {
        case "commit":
          return queue.commit(effect.token, effect.ops);
        case "read-volumes":
          return queue.readAll(effect.token, effect.only);
        case "read-range": {
          const { request } = effect;
          const result = attempt(() => store.readRange(request.volume, request));
          return later(drawBlockReadUs(options.draws), () =>
            deliver({ kind: "range-read", id: request.id, result }),
          );
        }
        case "read-blocks":
          return queue.readBlocks(effect.token, effect.volume, effect.lbas);
        case "save-blocks":
        case "save-part":
          return later(SAVE_US, () => save(effect));
        case "check-disk": {
          const result = attempt(() => store.check(effect.slice));
          if (!("error" in result)) options.scrubbed(result.next - effect.slice.first);
          return later(CHECK_US, () => deliver({ kind: "disk-checked", result }));
        }
        case "probe-disk":
          return queue.whenIdle(() => later(CHECK_US, probe));
        case "reload-disk":
          return later(CHECK_US, reload);
      }
    },
  };
}

/** The simulator injects no faults into saved blocks. */
function createSaver({ host, saved, dispatch }: Options) {
  let blocks: Block[] = [];
  return (effect: Extract<DiskEffect, { readonly kind: `save-${string}` }>): void => {
    if (effect.kind === "save-part") {
      if (effect.part.isFirst) blocks = [];
      blocks.push(...effect.part.blocks);
      if (effect.part.isLast) saved(blocks);
    }
    dispatch({ kind: "blocks-saved", token: effect.token, file: `saved by ${host}` });
  };
}

/**
 * Loads the disk. Whatever `open` formatted, or survived without a flush, is made durable first.
 */
function load(
  { store, disk }: Options,
  done: (contents: DiskContents) => void,
  failed: Failed,
): void {
  const flush = (then: () => void): void =>
    disk.flush((error) => (error === null ? then() : failed(error, "the first flush failed")));
  const opened = attempt(() => store.open());
  if ("error" in opened) failed(opened.error, "it cannot be read");
  else if (opened.ok) {
    const { contents, finishFormat } = opened;
    flush(() => {
      finishFormat?.();
      if (finishFormat === null) done(contents);
      else flush(() => done(contents));
    });
  } else failed(opened.code, opened.why);
}
