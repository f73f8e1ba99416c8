/**
 * The state of each network link outside the simulator: its base latency (its distance), and the
 * cuts and delays that faults add. A subclass applies that state to proxies or firewalls, and
 * proves each fault, which means collecting evidence that it took effect.
 */
import type { Micros } from "../../record/types.ts";
import type { CutKind, Direction, Geography, LinkDelay, LinkName } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import { calibrate } from "./calibrate.ts";

export const NO_DELAY: LinkDelay = { latencyMs: 0, jitterMs: 0, rateKBps: 0 };
/** Longer round trips are not calibrated: the proxy adds about 1 %, and pings delay the start. */
const CALIBRATED_MAX_MS = 120;

export interface Delays {
  readonly forward: LinkDelay;
  readonly backward: LinkDelay;
}

/**
 * One link. Each fault sets a new `cut` or `added` object, so a background proof can tell by
 * identity that its fault has ended.
 */
export interface Link<Name extends LinkName = LinkName> {
  readonly name: Name;
  /** The one-way delay of the distance alone, without faults. */
  ownMs: number;
  /** The part of `ownMs` that the proxy is told to add. Its own time makes up the rest. */
  setMs: number;
  cut: { readonly kind: CutKind; readonly direction: Direction } | null;
  added: Delays | null;
  /** Counts of the packets or test requests that have proven a cut, and a delay. */
  stopped: number;
  delayed: number;
}

export interface LinkHost {
  now(): Micros;
  /** Re-evaluates the bed's waits. */
  wake(): void;
}

export abstract class LinkTable<Name extends LinkName = LinkName> {
  geography: Geography;
  /** Set by a system that gives its links their own `delayMs`, so that `move` can change those. */
  linksAt: (geography: Geography) => readonly LinkName[] = () => [];
  protected readonly all: readonly Link<Name>[];
  protected readonly bed: LinkHost;
  readonly #distanceOf: (link: LinkName, geography: Geography) => number;

  /** @param distanceOf the one-way delay of a link in milliseconds */
  constructor(
    names: readonly Name[],
    geography: Geography,
    bed: LinkHost,
    distanceOf: (link: LinkName, geography: Geography) => number,
  ) {
    this.geography = geography;
    this.bed = bed;
    this.#distanceOf = distanceOf;
    this.all = names.map((name) => {
      const ownMs = distanceOf(name, geography);
      return { name, ownMs, setMs: ownMs, cut: null, added: null, stopped: 0, delayed: 0 };
    });
  }

  /** Round trips in milliseconds. @throws HarnessError PROXY_FAILED */
  abstract roundTrips(id: string, count: number): Promise<readonly number[]>;
  /** Applies each link's `cut`, or heals the link where it is null, and starts the proof. */
  protected abstract applyCuts(links: readonly Link<Name>[]): Promise<void>;
  /** @param delays the distance and the faults together */
  protected abstract setDelays(link: Link<Name>, delays: Delays): Promise<void>;
  /** Runs in the background. */
  protected abstract proveDelay(link: Link<Name>, by: LinkDelay): Promise<void>;
  /** Runs before a cut, or before the delay `by`. */
  protected prepare?(links: readonly Link<Name>[], by?: LinkDelay): Promise<void>;

  get hasCuts(): boolean {
    return this.all.some(({ cut }) => cut !== null);
  }

  /** Gives every link the delay of a new distance. Active faults stay on top of it. */
  async move(geography: Geography): Promise<void> {
    const moved = this.linksAt(geography);
    this.geography = geography;
    const changed = this.all.flatMap((link) => {
      const name = moved.find(({ id }) => id === link.name.id) ?? link.name;
      const ownMs = this.#distanceOf(name, geography);
      return ownMs === link.ownMs ? [] : Object.assign(link, { ownMs, setMs: ownMs });
    });
    await this.applyDelays(changed);
    await this.calibrate();
  }

  /** Measures one healthy link of each length, and adjusts all links of that length. */
  async calibrate(): Promise<void> {
    for (const ownMs of new Set(this.all.map((link) => link.ownMs))) {
      const links = this.all.filter((link) => link.ownMs === ownMs);
      const healthy = links.find(({ cut, added }) => (cut ?? added) === null);
      if (healthy === undefined || ownMs === 0 || 2 * ownMs > CALIBRATED_MAX_MS) continue;
      const set = (delayMs: number): Promise<void> => {
        for (const link of links) link.setMs = delayMs / 2;
        return this.applyDelays(links);
      };
      // A listener that is down leaves the delay as it is, which errs on the long side.
      const measure = (count: number) => this.ping(healthy, count).catch(() => [2 * ownMs]);
      await calibrate({ set, measure }, 2 * ownMs, Math.round(2 * healthy.setMs));
    }
  }

  delayOf(id: string): number {
    return Math.round(2 * this.of(id).setMs);
  }

  async cut(ids: readonly string[], kind: CutKind, direction: Direction): Promise<Micros> {
    if (kind === "refuse" && direction !== "both") {
      throw new HarnessError("BAD_SCENARIO", `a refused link has no direction: ${direction}`, {
        hint: 'Cut "both", or use "blackhole" or "jam".',
      });
    }
    const links = ids.map((id) => this.of(id));
    await this.prepare?.(links);
    const at = this.bed.now();
    for (const link of links) link.cut = { kind, direction };
    await this.applyCuts(links);
    return at;
  }

  async mend(ids: readonly string[]): Promise<void> {
    const links = ids.map((id) => this.of(id)).filter(({ cut }) => cut !== null);
    for (const link of links) link.cut = null;
    await this.applyCuts(links);
  }

  async delay(ids: readonly string[], by: LinkDelay, direction: Direction): Promise<Micros> {
    const links = ids.map((id) => this.of(id));
    await this.prepare?.(links, by);
    const at = this.bed.now();
    for (const link of links) {
      const { forward = NO_DELAY, backward = NO_DELAY } = link.added ?? {};
      link.added = {
        forward: direction === "backward" ? forward : by,
        backward: direction === "forward" ? backward : by,
      };
    }
    await this.applyDelays(links);
    // A lost proxy breaks the run by itself.
    for (const link of links) this.proveDelay(link, by).catch(() => undefined);
    return at;
  }

  async undelay(ids: readonly string[]): Promise<void> {
    const links = ids.map((id) => this.of(id)).filter(({ added }) => added !== null);
    for (const link of links) link.added = null;
    await this.applyDelays(links);
  }

  of(id: string): Link<Name> {
    const link = this.all.find(({ name }) => name.id === id);
    if (link !== undefined) return link;
    const hint = `Use ${this.all.map(({ name }) => name.id).join(", ")}.`;
    throw new HarnessError("BAD_SCENARIO", `there is no link "${id}"`, { hint });
  }

  protected ping({ name }: Link<Name>, count: number): Promise<readonly number[]> {
    return this.roundTrips(name.id, count);
  }

  protected async applyDelays(links: readonly Link<Name>[]): Promise<void> {
    const applying = links.map((link) => {
      const withOwn = (by = NO_DELAY) => ({ ...by, latencyMs: link.setMs + by.latencyMs });
      const forward = withOwn(link.added?.forward);
      const backward = withOwn(link.added?.backward);
      return this.setDelays(link, { forward, backward });
    });
    await Promise.all(applying);
  }
}
