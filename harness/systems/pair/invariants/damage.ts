/**
 * The invariants on silent damage to a running host's disk. `RuleWatch` keeps one `DamageWatch` for
 * each host and passes it that host's events.
 *
 * - scrub-reports: the host raises an alert within one pass of its scrub, unless it overwrites the
 *   damaged sector first.
 * - damage-contained: a resync source never sends a block that lacks an acknowledged write. With
 *   no-lost-ack, this means that one damaged copy costs no acknowledged write.
 */
import type { HostEffect, HostNote } from "../../../../node/core/pair/contract/contract.ts";
import type { BodyOf } from "../../../../node/core/pair/contract/frames.ts";
import { holdsVersion } from "./acknowledged.ts";
import { type BlockKey, keyOf, nameOfKey } from "./disk-image.ts";
import type { Ledger } from "./ledger.ts";
import type { Finding } from "./view.ts";
import type { SilentDamage } from "./watch.ts";

const DAMAGE_ALERTS: readonly string[] = ["bad-block", "bad-metadata"];

export class DamageWatch {
  readonly #host: string;
  /** By the offset of each unreported sector: the addresses that the scrub has yet to cover. */
  readonly #unreported = new Map<number, number>();
  /** The host's health report lists corrupt blocks. A block that it knows raises no new alert. */
  #reportsCorruptBlocks = false;
  /** For each block that the host is reading, the version that was acknowledged when it began. */
  readonly #acknowledgedAtRead = new Map<BlockKey, number>();

  constructor(host: string) {
    this.#host = host;
  }

  /** @param passBlocks the addresses in one pass of the scrub */
  damaged({ sectors }: SilentDamage, passBlocks: number): void {
    for (const { offset, isReadable } of sectors) {
      // A second change may undo the first.
      const wasDamaged = this.#unreported.delete(offset);
      if (isReadable && !wasDamaged) this.#unreported.set(offset, passBlocks);
    }
  }

  overwritten(offset: number, length: number): void {
    for (const sector of this.#unreported.keys())
      if (sector >= offset && sector < offset + length) this.#unreported.delete(sector);
  }

  scrubbed(blocks: number): void {
    for (const [sector, left] of this.#unreported) this.#unreported.set(sector, left - blocks);
  }

  /** The host has stopped, and verifies its whole disk at the next start. */
  reset(): void {
    this.#unreported.clear();
    this.#acknowledgedAtRead.clear();
    this.#reportsCorruptBlocks = false;
  }

  noted(note: HostNote): void {
    if (note.what === "alert" && DAMAGE_ALERTS.includes(note.code)) this.#unreported.clear();
    if (note.what !== "health") return;
    this.#reportsCorruptBlocks = note.components.some(
      (component) => component.state !== "ok" && component.code === "corrupt-blocks",
    );
  }

  /**
   * Call this when the host starts a slice of its scrub, since it has then handled the previous
   * one.
   */
  scrubReports(): Finding {
    if (this.#reportsCorruptBlocks) this.#unreported.clear();
    for (const [sector, left] of this.#unreported) {
      if (left > 0) continue;
      return `${this.#host} scrubbed its whole disk and did not report the damage at byte ${sector}`;
    }
    return null;
  }

  reading({ volume, lbas }: HostEffect & { readonly kind: "read-blocks" }, ledger: Ledger): void {
    for (const lba of lbas) {
      const key = keyOf(volume, lba);
      this.#acknowledgedAtRead.set(key, ledger.required(key));
    }
  }

  damageContained({ volume, blocks }: BodyOf<"copy">, ledger: Ledger): Finding {
    for (const { lba, sum } of blocks) {
      const key = keyOf(volume, lba);
      const wanted = this.#acknowledgedAtRead.get(key) ?? 0;
      this.#acknowledgedAtRead.delete(key);
      if (wanted === 0 || holdsVersion(ledger, key, sum, wanted)) continue;
      return `${this.#host} copies ${nameOfKey(key)} to its peer without the acknowledged version ${wanted}`;
    }
    return null;
  }
}
