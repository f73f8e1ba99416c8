/**
 * The invariants that keep the last good copy (rules P48 and P49 in
 * docs/internals/protocol/storage.md).
 *
 * - damage-refused: without an operator, a host neither seals nor boots a bad block that a crash
 *   cannot explain. To seal a block is to give its damaged bytes a valid checksum.
 * - resync-can-end: a source that knows of a corrupt block does not make its target inconsistent.
 *
 * The watch finds the bad blocks on the disk itself, and ignores the marks that a host stores.
 */
import type { DiskOp } from "../../../../node/core/disk/ops.ts";
import type { HostPeek } from "../../../../node/core/pair/host/peek.ts";
import { ZERO_BLOCK_SUM } from "../../../../node/core/units.ts";
import { type BlockKey, keyOf, nameOfKey } from "./disk-image.ts";
import type { Finding, HostView } from "./view.ts";

type Image = HostView["image"];

/** The most blocks that a host may have in flight, and so the most that a crash can tear. */
const ROUND_BLOCKS = 256;

export class UnexplainedDamage {
  readonly #host: string;
  /** Blocks that a truncation has removed. */
  readonly #cutOff = new Set<BlockKey>();
  /** Blocks that the host knew to be corrupt, and had time to record. */
  readonly #known = new Set<BlockKey>();
  /** The bad blocks at the last start that no crash explains, each with the reason. */
  readonly #refused = new Map<BlockKey, string>();
  #isStarting: boolean = false;

  constructor(host: string) {
    this.#host = host;
  }

  /** The disk changed without a write, which may have undone what the host recorded. */
  replaced(before: Image, after: Image): void {
    this.#known.clear();
    for (const key of [...this.#cutOff, ...before.blocks()]) {
      if (after.isCutOff(key) && after.isBad(key)) this.#cutOff.add(key);
      else this.#cutOff.delete(key);
    }
  }

  died(): void {
    this.#isStarting = true;
  }

  stepped(peek: HostPeek): void {
    if (peek.corrupt.count <= this.#known.size || peek.commitsUnderWay > 0) return;
    // Before a boot, the list also holds the blocks that may be torn.
    if (!peek.hasOwnDisk || (!peek.running && peek.barred !== "bad-block")) return;
    for (const { volume, lba } of peek.corrupt.list()) this.#known.add(keyOf(volume, lba));
  }

  committed(image: Image, ops: readonly DiskOp[]): Finding {
    if (this.#isStarting) this.#started(image);
    const mayAccept: boolean = image.page()?.copy === "inconsistent" || ops.some(allowsDamage);
    let finding: Finding = null;
    for (const op of ops) {
      if (op.op !== "block") continue;
      const key: BlockKey = keyOf(op.volume, op.lba);
      const why: string | undefined = this.#refused.get(key);
      if (why !== undefined && !mayAccept && op.sum === (image.sum(key) ?? ZERO_BLOCK_SUM))
        finding ??= `${this.#host} accepts ${nameOfKey(key)} as torn, although ${why}`;
      this.#refused.delete(key);
      this.#cutOff.delete(key);
      this.#known.delete(key);
    }
    return finding;
  }

  booted(image: Image): Finding {
    for (const [key, why] of this.#refused)
      if (image.isBad(key)) return `${this.#host} boots with a bad ${nameOfKey(key)}: ${why}`;
    return null;
  }

  merged({ corrupt }: HostPeek): Finding {
    const [block] = corrupt.list(1);
    if (block === undefined) return null;
    const name: string = nameOfKey(keyOf(block.volume, block.lba));
    return `${this.#host} begins a resync although it knows that its ${name} is corrupt`;
  }

  #started(image: Image): void {
    this.#isStarting = false;
    this.#refused.clear();
    if (image.page() === null || image.page()?.copy === "inconsistent") return;
    const blocks: readonly BlockKey[] = [...new Set([...image.blocks(), ...this.#cutOff])];
    const bad: readonly BlockKey[] = blocks.filter((key) => image.isBad(key));
    for (const key of bad) {
      if (this.#cutOff.has(key)) this.#refused.set(key, "the file was cut short before it");
      else if (this.#known.has(key)) this.#refused.set(key, "it was known to be corrupt");
      else if (!image.hasIntent(key)) this.#refused.set(key, "no write to it was in flight");
      else if (bad.length > ROUND_BLOCKS) this.#refused.set(key, `${bad.length} blocks are bad`);
    }
  }
}

/** The commit holds the guest's own writes, a forced boot, or the quarantine of this copy. */
function allowsDamage(op: DiskOp): boolean {
  if (op.op !== "page") return op.op === "applied";
  return op.page.hold?.kind === "force" || op.page.copy === "inconsistent";
}
