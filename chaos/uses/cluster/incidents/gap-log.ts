/** The gaps in one kind of evidence, pings or writes, at each site and over one incident. */

import {
  downtimeOf,
  type GapTally,
  hasMissedReply,
  tallyOf,
} from "../../../../harness/check/recovery/downtime.ts";
import { lengthOf } from "../../../../harness/check/recovery/gaps.ts";
import type { Micros } from "../../../../harness/record/types.ts";
import { type Gap, isSilence, SiteGaps } from "./gaps.ts";
import type { WriteLog } from "./write-log.ts";

export interface SiteDowntime {
  readonly longest: Gap;
  readonly outages: number;
  readonly outagesUs: Micros;
  readonly isLowerBound: boolean;
}

type SiteTally = GapTally<Gap> & Pick<Gap, "isLowerBound">;

export class GapLog {
  readonly sites = new Map<string, SiteGaps>();
  /** By site, the gaps of the open incident that can no longer change. */
  readonly #settled = new Map<string, SiteTally>();
  readonly #writeLog: WriteLog | undefined;

  /** @param periodMs when the first replies are due */
  constructor(sites: readonly string[], now: Micros, periodMs: number, writeLog?: WriteLog) {
    this.#writeLog = writeLog;
    for (const site of sites) this.sites.set(site, new SiteGaps(site, now, periodMs));
  }

  /** Each site's gap since its last reply. */
  waiting(now: Micros): readonly Gap[] {
    return [...this.sites.values()].map((site) => site.waiting(now));
  }

  ended(): readonly Gap[] {
    return [...this.sites.values()].flatMap((site) => site.ended());
  }

  /** Counts an observation of the cluster, and returns the sites that are silent. */
  observe(now: Micros): readonly string[] {
    for (const site of this.sites.values()) site.observed();
    return this.waiting(now).flatMap((gap) => (isSilence(gap) ? gap.site : []));
  }

  beginIncident(): void {
    this.#settled.clear();
  }

  /** @param incidentFrom the start of the open incident, which keeps the sum of those gaps */
  forgetBefore(time: Micros, incidentFrom: Micros = Infinity): void {
    for (const [name, site] of this.sites)
      this.#settled.set(name, this.#tallyWith(name, site.forgetBefore(time), incidentFrom));
  }

  /** Each site's downtime in the open incident so far. */
  downtimes(incidentFrom: Micros, now: Micros): readonly SiteDowntime[] {
    const waits = this.#writeLog?.waits(now) ?? [];
    return [...this.sites].flatMap(([name, site]) => {
      const waiting = site.waiting(now);
      const ended = this.#tallyWith(name, site.ended(), incidentFrom);
      const tally = tallyOf([waiting], ended);
      const downtime = downtimeOf(tally, waits, this.#writeLog?.baselineWaitUs() ?? 0);
      if (downtime === null) return [];
      const { gap, span } = downtime;
      const isOngoing =
        hasMissedReply(waiting) || isSilence(waiting) || this.#writeLog?.hasHungWrite() === true;
      return {
        longest: { ...gap, from: span.from, to: span.to },
        outages: Math.max(tally.missed, span === gap ? 0 : 1),
        outagesUs: Math.max(tally.missedUs, span === gap ? 0 : lengthOf(span)),
        isLowerBound: ended.isLowerBound || waiting.isLowerBound || isOngoing,
      };
    });
  }

  #tallyWith(site: string, gaps: readonly Gap[], incidentFrom: Micros): SiteTally {
    const settled = this.#settled.get(site);
    const own = gaps.filter(({ to }) => to >= incidentFrom);
    const isLowerBound = settled?.isLowerBound === true || own.some((gap) => gap.isLowerBound);
    return { ...tallyOf(own, settled), isLowerBound };
  }
}
