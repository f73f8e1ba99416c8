/**
 * Tells an observer the checksum of every block on this host's disk, so that it can compare the
 * copies while the guest runs. The feed only watches the core's steps: it reads no disk, and the
 * protocol does not depend on it.
 *
 * The dirty map would not do. It marks whole extents after a failover, and every block before a
 * full resync, whether they differ or not.
 */

import type { DiskOp } from "../../disk/ops.ts";
import type { VolumeId } from "../../identity.ts";
import type { VolumeShape } from "../../machine/entry.ts";
import { type Instant, type Lba, type Milliseconds, ZERO_BLOCK_SUM } from "../../units.ts";
import type { HostEffect, HostEvent } from "../contract/contract.ts";
import type { HostPeek } from "./peek.ts";

/** A range of a volume as it is now. */
export interface ChecksumRange {
  readonly volume: VolumeId;
  readonly from: Lba;
  readonly to: Lba;
  /** The address and checksum of each block that is not all zeros, ascending, in one flat list. */
  readonly filled: readonly number[];
  /** With this range, the whole disk has been listed. */
  readonly isLast: boolean;
}

export interface ChecksumReport {
  readonly isStandalone: boolean;
  /** The volume, address and checksum of each block that became durable, in one flat list. */
  readonly written: readonly number[];
  readonly range: ChecksumRange | null;
  /** Every block that is known to be corrupt. Absent if that has not changed. */
  readonly corrupt?: readonly { readonly volume: VolumeId; readonly lba: Lba }[];
}

/** These keep the listing of one range to a millisecond or two, so that no heartbeat is late. */
const RANGE_BLOCKS_MAX = 262_144;
const RANGE_FILLED_MAX = 8_192;

export class ChecksumFeed {
  readonly #host: HostPeek;
  readonly #volumes: readonly VolumeShape[];
  readonly #period: Milliseconds;
  /** Commits that are not durable yet, by their token. */
  readonly #commits = new Map<number, readonly DiskOp[]>();
  #written: number[] = [];
  /** Where the listing of the whole disk continues. */
  #unlisted = { index: 0, from: 0 };
  #wasStandalone = false;
  /** How many corrupt blocks were last reported. */
  #corruptCount = 0;
  #reportedAt: Instant = Number.NEGATIVE_INFINITY;

  /** @param period writes within this time share a report */
  constructor(host: HostPeek, volumes: readonly VolumeShape[], period: Milliseconds) {
    this.#host = host;
    this.#volumes = volumes;
    this.#period = period;
  }

  /** Lists the whole disk again, for a new observer. */
  restart(): void {
    this.#unlisted = { index: 0, from: 0 };
  }

  /** Call this after each step of the core. Returns a report if one is due. */
  observe(event: HostEvent, effects: readonly HostEffect[]): ChecksumReport | null {
    const { kind } = event;
    if (kind === "start") this.restart();
    else if (kind === "disk-failed") this.#commits.delete(event.token);
    else if (kind === "disk-done") this.#collect(event.token);
    for (const effect of effects) {
      if (effect.kind === "commit") this.#commits.set(effect.token, effect.ops);
    }
    // A block may be repaired before the next tick, so its discovery is reported at once.
    const { count } = this.#host.corrupt;
    const isUrgent = count > this.#corruptCount || count === 0;
    const isCorruptDue = count !== this.#corruptCount && (isUrgent || kind === "tick");
    const mayReport = isCorruptDue || kind === "tick" || kind === "disk-done";
    return mayReport ? this.#reportIfDue(event.now, isCorruptDue) : null;
  }

  #collect(token: number): void {
    for (const op of this.#commits.get(token) ?? []) {
      if (op.op === "block") this.#written.push(op.volume, op.lba, op.sum);
    }
    this.#commits.delete(token);
  }

  #reportIfDue(now: Instant, isCorruptDue: boolean): ChecksumReport | null {
    const isStandalone = this.#host.page.right === "sole";
    const written = this.#written;
    const range = this.#nextRange();
    const areWritesDue = written.length > 0 && now - this.#reportedAt >= this.#period;
    const isDue = areWritesDue || isCorruptDue || range !== null;
    if (!isDue && isStandalone === this.#wasStandalone) return null;
    this.#written = [];
    this.#wasStandalone = isStandalone;
    this.#reportedAt = now;
    if (!isCorruptDue && range?.isLast !== true) return { isStandalone, written, range };
    const corrupt = this.#host.corrupt.list();
    this.#corruptCount = corrupt.length;
    return { isStandalone, written, range, corrupt };
  }

  #nextRange(): ChecksumRange | null {
    const { index, from } = this.#unlisted;
    const volume = this.#volumes.at(index)?.id;
    if (volume === undefined) return null;
    const sums = this.#host.checksumsOf(volume);
    const end = Math.min(sums.length, from + RANGE_BLOCKS_MAX);
    const filled: number[] = [];
    let to = from;
    for (; to < end && filled.length < 2 * RANGE_FILLED_MAX; to += 1) {
      const sum = sums[to] ?? ZERO_BLOCK_SUM;
      if (sum !== ZERO_BLOCK_SUM) filled.push(to, sum);
    }
    this.#unlisted = to < sums.length ? { index, from: to } : { index: index + 1, from: 0 };
    return { volume, from, to, filled, isLast: this.#unlisted.index === this.#volumes.length };
  }
}
