/**
 * Measures how far the copies of one VM's disk are apart, from the checksums that the hosts report.
 *
 * The pair's differences count only while a host is standalone. At other times a write is
 * acknowledged once both disks have it, so a difference is a write in flight. The disk audit checks
 * that claim. A recovery site's copy is asynchronous, so its differences always count, as do the
 * blocks that a host has found to be corrupt.
 */

import { isDeepStrictEqual } from "node:util";
import type { ChecksumReport } from "../../../node/core/pair/host/checksum-feed.ts";
import type { DivergenceSample } from "../../record/divergence.ts";
import type { Micros } from "../../record/types.ts";
import {
  CORRUPT,
  CopyTable,
  PAIR_DIFFERS,
  recoveryDiffersFrom,
  writtenAloneBy,
} from "./copy-table.ts";

/** The shortest time between two samples, unless a host enters or leaves the pair. */
const SAMPLE_EVERY_US = 50_000;

type CorruptList = NonNullable<ChecksumReport["corrupt"]>;

export class DivergenceMeter {
  readonly #hosts: readonly string[];
  readonly #onSample: (sample: DivergenceSample) => void;
  readonly #table: CopyTable;
  /** Hosts that have not yet listed their whole disk. */
  readonly #unknown: Set<string>;
  /** The copies whose hosts are standalone. */
  readonly #standalone = new Set<number>();
  /** By host. */
  readonly #corrupt = new Map<string, CorruptList>();
  #peakBlocks = 0;
  #hasNews = false;
  #sampledAt: Micros = Number.NEGATIVE_INFINITY;
  /** What the next sample would be if nothing changed. */
  #last: DivergenceSample | null = null;

  /** @param hosts the two of the pair, and then that of the recovery site, if there is one */
  constructor(hosts: readonly string[], onSample: (sample: DivergenceSample) => void) {
    this.#hosts = hosts;
    this.#onSample = onSample;
    this.#table = new CopyTable(hosts.length);
    this.#unknown = new Set(hosts);
  }

  take(host: string, { isStandalone, written, range, corrupt }: ChecksumReport, now: Micros): void {
    const copy = this.#hosts.indexOf(host);
    const wasAlone = this.#standalone.has(copy);
    const isAlone = isStandalone && copy < 2;
    for (let index = 0; index < written.length; index += 3) {
      const volume = written[index] ?? 0;
      const lba = written[index + 1] ?? 0;
      this.#table.set(copy, { volume, lba, sum: written[index + 2] ?? 0 }, wasAlone);
    }
    const change = corrupt === undefined ? 0 : this.#replaceCorrupt(host, corrupt);
    if (range !== null) this.#table.replace(copy, range);
    if (range?.isLast === true) this.#unknown.delete(host);
    if (isAlone) this.#standalone.add(copy);
    else this.#standalone.delete(copy);
    if (this.#unknown.size > 0) return;
    const blocks = this.#blocks();
    const staysEqual = blocks === 0 && this.#last?.blocks === 0;
    this.#hasNews ||= !staysEqual;
    this.#peakBlocks = Math.max(this.#peakBlocks, blocks);
    if (isAlone === wasAlone && change === 0) this.sampleIfDue(now);
    else this.#sample(now, change);
  }

  /** Returns by how much that changes the number of differing blocks. */
  #replaceCorrupt(host: string, blocks: CorruptList): number {
    const before = this.#blocks();
    for (const block of this.#corrupt.get(host) ?? []) this.#table.setCorrupt(block, false);
    this.#corrupt.set(host, blocks);
    for (const block of [...this.#corrupt.values()].flat()) this.#table.setCorrupt(block, true);
    return this.#blocks() - before;
  }

  /** Call this regularly, or the last change before a quiet period would stay unreported. */
  sampleIfDue(now: Micros): void {
    if (this.#hasNews && now - this.#sampledAt >= SAMPLE_EVERY_US) this.#sample(now);
  }

  #sample(now: Micros, foundBlocks = 0): void {
    const sample: DivergenceSample = {
      blocks: this.#blocks(),
      peakBlocks: this.#peakBlocks,
      ...(this.#standalone.size > 1 && { sides: this.#sides() }),
      ...(this.#hosts.length > 2 && { recoveryBlocks: this.#table.count(this.#recoveryFlags()) }),
    };
    this.#hasNews = false;
    this.#peakBlocks = 0;
    if (isDeepStrictEqual(sample, this.#last)) return;
    this.#sampledAt = now;
    this.#last = { ...sample, peakBlocks: sample.blocks };
    this.#onSample(foundBlocks > 0 ? { ...sample, foundBlocks } : sample);
  }

  #blocks(): number {
    const corrupt = this.#table.count(CORRUPT);
    const differing = this.#differingAmong(0);
    return corrupt === 0 ? differing : differing + corrupt - this.#differingAmong(CORRUPT);
  }

  /** Of the blocks with these flags, those whose checksums differ. */
  #differingAmong(flags: number): number {
    const table = this.#table;
    const recovery = flags | this.#recoveryFlags();
    if (this.#standalone.size === 0) return table.count(recovery);
    const pair = flags | PAIR_DIFFERS;
    return table.count(pair) + table.count(recovery) - table.count(pair | recovery);
  }

  /** The recovery site is compared with the standalone host, or else must differ from both. */
  #recoveryFlags(): number {
    if (this.#standalone.size === 1) return recoveryDiffersFrom(this.#standalone.has(0) ? 0 : 1);
    return recoveryDiffersFrom(0) | recoveryDiffersFrom(1);
  }

  #sides(): Record<string, number> {
    const pair = this.#hosts.slice(0, 2);
    return Object.fromEntries(
      pair.map((host, copy) => [host, this.#table.count(writtenAloneBy(copy))]),
    );
  }
}
