/**
 * Gives the web console each link's state and round-trip time. The rig, the harness's handle on the
 * running cluster, pings through the link's proxy, so injected delays are included.
 */

import { median } from "../../../../harness/check/shared/stats.ts";
import type { LinkName, RealRig } from "../../../../harness/rig/rig.ts";
import { isCut } from "../../../faults/link-cuts.ts";

export interface LinkReading extends LinkName {
  readonly state: "up" | "measuring" | "cut" | "end down" | "no reply";
  readonly rttMs: number | null;
}

interface Measurement {
  startedAt: number;
  isRunning: boolean;
  /** Undefined before the first result, null if there was no reply. */
  rttMs?: number | null;
}

const EVERY_US = 2_000_000;
const PINGS = 3;

export class LinkMeter {
  readonly #rig: RealRig;
  readonly #measurements = new Map<string, Measurement>();

  constructor(rig: RealRig) {
    this.#rig = rig;
  }

  /** Returns the latest results, and starts the next measurement that is due. */
  read(): readonly LinkReading[] {
    const rig = this.#rig;
    const { links: between, clientLinks = [] } = rig.topology;
    const links = [...between, ...clientLinks];
    // The connecting end (dialler) of a client link is a site, not a process.
    const ends = new Set([
      ...between.map(({ dialler }) => dialler),
      ...links.map(({ listener }) => listener),
    ]);
    const down = [...ends].filter((name) => !rig.alive(name) || rig.isPaused(name));
    const readings = links.map((link): LinkReading => {
      const isEndDown = down.includes(link.dialler) || down.includes(link.listener);
      if (!isEndDown && !isCut(link.id, rig)) return { ...link, ...this.#latest(link.id) };
      this.#measurements.delete(link.id);
      return { ...link, state: isCut(link.id, rig) ? "cut" : "end down", rttMs: null };
    });
    // One at a time: a burst of connections would show in the clients' latency.
    const [due] = [...this.#measurements]
      .filter(([, { isRunning, startedAt }]) => !isRunning && rig.now() - startedAt > EVERY_US)
      .sort(([, one], [, other]) => one.startedAt - other.startedAt);
    if (due !== undefined) void this.#measure(...due);
    return readings;
  }

  #latest(id: string): Pick<LinkReading, "state" | "rttMs"> {
    const measurement = this.#measurements.get(id) ?? { startedAt: -EVERY_US, isRunning: false };
    this.#measurements.set(id, measurement);
    const { isRunning, startedAt, rttMs } = measurement;
    const isOverdue = isRunning && this.#rig.now() - startedAt > EVERY_US;
    if (isOverdue || rttMs === null) return { state: "no reply", rttMs: null };
    return rttMs === undefined ? { state: "measuring", rttMs: null } : { state: "up", rttMs };
  }

  /** Keeps the median. The proxy releases some pings early, so the fastest would be too low. */
  async #measure(id: string, measurement: Measurement): Promise<void> {
    measurement.startedAt = this.#rig.now();
    measurement.isRunning = true;
    const samples = await this.#rig.roundTrips(id, PINGS).catch(() => null);
    measurement.rttMs = samples === null ? null : median(samples);
    measurement.isRunning = false;
  }
}
