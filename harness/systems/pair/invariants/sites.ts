/**
 * The invariant served-or-saved: an acknowledged write is at the serving site or in a saved copy.
 * Before replication overwrites a site's volume, each write that was acknowledged there must be in
 * a volume from which the other site has served, or in one that this site has saved.
 */
import type { Block, DrConfig } from "../../../../node/core/dr/contract/messages.ts";
import type { HostEffect } from "../../../../node/core/pair/contract/contract.ts";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import { watchReads } from "../../../vm/sim/program/guest-reads.ts";
import { VolumeHistory } from "../../../vm/sim/program/volume-history.ts";
import type { ProgramWatch } from "../../../vm/sim/program/watched-device.ts";
import type { RuleName } from "./rules.ts";

type SiteName = DrConfig["site"];

class SiteState {
  /** These two start again when the volume is overwritten. */
  history = new VolumeHistory();
  copies: Uint8Array[] = [];
  /** The latest epoch that the site has begun to persist, and the latest in which it has served. */
  assignedEpoch = 0;
  servedEpoch = 0;
}

interface Options {
  /** Whether the program refuses the data of a replaced site, as if that caused the failover. */
  readonly refusesReplacedData: boolean;
  readonly violated: (rule: RuleName, detail: string) => void;
}

export class SitesWatch {
  readonly #sites = { primary: new SiteState(), recovery: new SiteState() };
  readonly #options: Options;

  constructor(options: Options) {
    this.#options = options;
  }

  /** @param inPair the pair's own invariants, which leave out the recovery site */
  programStarted(name: SiteName, inPair: ProgramWatch): ProgramWatch {
    const { violated, refusesReplacedData } = this.#options;
    const site = this.#sites[name];
    const other = this.#sites[name === "primary" ? "recovery" : "primary"];
    const watch =
      name === "primary"
        ? inPair
        : watchReads("dr", (detail) => violated("last-write-read", detail));
    const isDataRefused = (): boolean =>
      refusesReplacedData && other.servedEpoch > site.assignedEpoch;
    return site.history.follow({ ...watch, isDataRefused }, (image, loss) => {
      other.copies.push(image);
      if (loss !== null) violated("served-or-saved", `at the ${name} site, ${loss}`);
    });
  }

  effect(name: SiteName, effect: HostEffect): void {
    const site = this.#sites[name];
    if (effect.kind === "note" && effect.note.what === "dr-role" && effect.note.role === "active")
      site.servedEpoch = Math.max(site.servedEpoch, effect.note.epoch);
    if (effect.kind !== "machine-run") return;
    for (const entry of effect.entries) {
      const request = entry.kind === "dr" ? entry.request : null;
      if (request?.kind === "assign") site.assignedEpoch = request.to.epoch;
      if (request?.kind === "stage" && request.commit !== null) this.#overwriting(name);
    }
  }

  /** A saved volume is durable. */
  saved(name: SiteName, blocks: readonly Block[]): void {
    const { history, copies } = this.#sites[name];
    const image = new Uint8Array(history.size);
    for (const { lba, data } of blocks)
      if (lba * BLOCK_SIZE < image.length) image.set(data, lba * BLOCK_SIZE);
    copies.push(image);
  }

  #overwriting(name: SiteName): void {
    const site = this.#sites[name];
    const lost = site.history.firstLost(site.copies);
    if (lost !== null) {
      const detail = `the ${name} site overwrites the only copy of the acknowledged write at byte ${lost}`;
      this.#options.violated("served-or-saved", detail);
    }
    site.history = new VolumeHistory();
    site.copies = [];
  }
}
