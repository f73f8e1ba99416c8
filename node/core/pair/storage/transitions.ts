/** What happens to the mirror's bookkeeping when the host changes role. */

import type { DiskContents } from "../../disk/ops.ts";
import type { RestoredMachine } from "../../machine/entry.ts";
import { openBook } from "../state/checksums.ts";
import { noteCorrupt } from "../state/corrupt-blocks.ts";
import type { HostState } from "../state/host-state.ts";
import { settle } from "./complete.ts";
import { UNKNOWN_WRITE } from "./dirty.ts";
import { dropQueued } from "./writer.ts";

export function loadMirror(host: HostState, disk: DiskContents): void {
  const { mirror } = host;
  mirror.sumsHere = openBook(host.config.volumes, disk.sums);
  for (const [volume, extents] of disk.intents) {
    const unknown = [...extents].map(
      (extent) => [extent, { lastWrite: UNKNOWN_WRITE, lastAt: host.now }] as const,
    );
    mirror.intents.set(volume, new Map(unknown));
  }
  for (const [volume, blocks] of disk.dirty) mirror.dirty.set(volume, new Set(blocks));
  if (disk.applied !== null && disk.applied.boot === disk.page?.vmBoot?.id)
    mirror.writer.durable = disk.applied.number;
  for (const block of disk.rotten) noteCorrupt(host, block);
}

/** The machine that made the incomplete writes is gone. */
export function abandonWrites(host: HostState): void {
  dropQueued(host);
  host.mirror.unacked = [];
  host.mirror.flushEnds = [];
}

/** A resync target writes nothing until its page marks the copy as inconsistent. */
export function holdWrites({ mirror }: HostState, isHeld: boolean): void {
  mirror.writer.isHeld = isHeld;
}

/** The standby numbers its writes and flushes from where the copied machine stood. */
export function followMachine({ mirror }: HostState, state: RestoredMachine): void {
  mirror.lastWrite = state.lastWrite;
  mirror.flushes = state.flushes;
  mirror.flushEnds = [];
}

/** Lockstep begins, with every earlier write durable on both hosts. */
export function beginOwnWrites(host: HostState): void {
  const { mirror } = host;
  mirror.unacked = [];
  mirror.flushEnds = [];
  mirror.writer.durable = mirror.lastWrite;
  mirror.completedFlush = mirror.flushes;
  settle(host);
}

/** The peer passed the VM on with no write in flight. */
export function inheritWrites({ mirror }: HostState): void {
  mirror.unacked = [];
  mirror.sums.clear();
  mirror.peerDurable = mirror.lastWrite;
  mirror.cleanSent = 0;
}

/** Lockstep ends. The standby's writes count only as far as their checksums were compared. */
export function distrustStandbyWrites({ mirror }: HostState): void {
  mirror.peerDurable = Math.min(mirror.peerDurable, mirror.lastWrite);
  mirror.differsFrom = Math.min(mirror.differsFrom, mirror.peerDurable + 1);
}

export function trustStandbyWrites({ mirror }: HostState): void {
  mirror.differsFrom = Number.POSITIVE_INFINITY;
}

/** Writes up to `upTo` are durable on both hosts, so a takeover no longer needs them. */
export function forgetClean(host: HostState, upTo: number): void {
  const { mirror, shadow } = host;
  mirror.cleanTo = Math.max(mirror.cleanTo, upTo);
  if (shadow === null) return;
  const rest = mirror.unacked.findIndex(({ number }) => number > mirror.cleanTo);
  mirror.unacked = rest === -1 ? [] : mirror.unacked.slice(rest);
  settle(host);
}
