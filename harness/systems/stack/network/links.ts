/**
 * Cuts and delays the links of a stack, and proves the effect. Two nodes have one link, whichever
 * of them connects: `forward` is whatever the link's first node sends.
 */
import { calibrate } from "../../../bed/local/calibrate.ts";
import { pause } from "../../../bed/process/deadline.ts";
import type {
  CutKind,
  Direction,
  Geography,
  LinkDelay,
  LinkName,
  Topology,
} from "../../../rig/rig.ts";
import { distanceOf } from "../../../rig/sites.ts";
import { HarnessError } from "../../../support/errors.ts";
import type { Holder } from "./holder.ts";

const NO_DELAY: LinkDelay = { latencyMs: 0, jitterMs: 0, rateKBps: 0 };
/** A ping that is held back for this long proves a longer delay too. */
const HELD_MAX_MS = 200;
const RETRY_MS = 100;
/** On a longer link the proxy's own time does not matter. */
const CALIBRATED_MAX_MS = 120;

interface Link {
  readonly name: LinkName;
  readonly first: Holder;
  readonly second: Holder;
  cut: { readonly kind: CutKind; readonly direction: Direction } | null;
  stopped: number;
  /** The one-way delay of the distance, and the part of it that the proxy is told to add. */
  ownMs: number;
  setMs: number;
  added: { readonly forward: LinkDelay; readonly backward: LinkDelay } | null;
  delayed: number;
  wasDelayed: boolean;
}

export class StackLinks {
  geography: Geography;
  /** The links on which packets passed a cut. */
  readonly leaks = new Set<string>();
  readonly #topology: Topology;
  readonly #links: readonly Link[];

  constructor(topology: Topology, geography: Geography, holderOf: (node: string) => Holder) {
    this.#topology = topology;
    this.geography = geography;
    this.#links = [...topology.links, ...(topology.clientLinks ?? [])].map((name) => ({
      name,
      first: holderOf(name.dialler),
      second: holderOf(name.listener),
      cut: null,
      stopped: 0,
      ownMs: 0,
      setMs: 0,
      added: null,
      delayed: 0,
      wasDelayed: false,
    }));
  }

  get hasCuts(): boolean {
    return this.#links.some(({ cut }) => cut !== null);
  }

  /** The links that have had a delay at some time. */
  get everDelayed(): readonly LinkName[] {
    return this.#links.flatMap(({ name, wasDelayed }) => (wasDelayed ? name : []));
  }

  async move(geography: Geography): Promise<void> {
    this.geography = geography;
    const { linkDelayMs, quorumRtt = 2 * linkDelayMs } = geography;
    const moving = this.#links.map(async (link) => {
      const { dialler, listener } = link.name;
      const atThird = [dialler, listener].filter((it) => this.#topology.sites?.[it] === "third");
      const between = distanceOf(link.name, this.#topology, geography);
      const ownMs = [between, quorumRtt / 2][atThird.length] ?? 0;
      if (ownMs === link.ownMs) return;
      Object.assign(link, { ownMs, setMs: ownMs });
      await applyDelay(link);
    });
    await Promise.all(moving);
  }

  /** Measures one healthy link of each length, and adjusts all links of that length. */
  async calibrate(): Promise<void> {
    for (const ownMs of new Set(this.#links.map((link) => link.ownMs))) {
      const links = this.#links.filter((link) => link.ownMs === ownMs);
      const healthy = links.find(({ cut, added }) => (cut ?? added) === null);
      if (healthy === undefined || ownMs === 0 || 2 * ownMs > CALIBRATED_MAX_MS) continue;
      const set = async (delayMs: number): Promise<void> => {
        for (const link of links) link.setMs = delayMs / 2;
        await Promise.all(links.map(applyDelay));
      };
      const measure = (count: number) => this.roundTrips(healthy.name.id, count);
      await calibrate({ set, measure }, 2 * ownMs, Math.round(2 * healthy.setMs));
    }
  }

  /** The proof: each sender knocks on every path, and the receiver drops packets and gets none. */
  async cut(ids: readonly string[], kind: CutKind, direction: Direction): Promise<void> {
    if (kind === "refuse" && direction !== "both") {
      throw new HarnessError("BAD_SCENARIO", `a refused link has no direction: ${direction}`, {
        hint: 'Cut "both", or use "blackhole" or "jam".',
      });
    }
    const links = ids.map((id) => this.#link(id));
    for (const link of links) link.cut = { kind, direction };
    await this.#applyCuts(links);
    const ways = links.flatMap(waysCut);
    await Promise.all(ways.map(([from, to]) => from.knock(to)));
    const receivers = [...new Set(ways.map(([, to]) => to))];
    const counters = new Map(
      await Promise.all(receivers.map(async (to) => [to, await to.counters()] as const)),
    );
    const knocks = new Map(
      await Promise.all(receivers.map(async (to) => [to, await to.calls.takeKnocks()] as const)),
    );
    for (const link of links) {
      const isLeaking = waysCut(link).some(([from, to]) => knocks.get(to)?.includes(from.name));
      if (isLeaking) this.leaks.add(link.name.id);
      const drops = waysCut(link).map(([from, to]) => counters.get(to)?.get(`cut ${from.name}`));
      if (!isLeaking) link.stopped += Math.min(...drops.map((count) => count ?? 0));
    }
  }

  async mend(ids: readonly string[]): Promise<void> {
    const links = ids.map((id) => this.#link(id)).filter(({ cut }) => cut !== null);
    for (const link of links) link.cut = null;
    await this.#applyCuts(links);
  }

  async delay(ids: readonly string[], by: LinkDelay, direction: Direction): Promise<void> {
    const delaying = ids.map(async (id) => {
      const link = this.#link(id);
      const { forward = NO_DELAY, backward = NO_DELAY } = link.added ?? {};
      link.added = {
        forward: direction === "backward" ? forward : by,
        backward: direction === "forward" ? backward : by,
      };
      await applyDelay(link);
      // A lost holder breaks the run by itself.
      proveDelay(link).catch(() => undefined);
    });
    await Promise.all(delaying);
  }

  async undelay(ids: readonly string[]): Promise<void> {
    const links = ids.map((id) => this.#link(id)).filter(({ added }) => added !== null);
    for (const link of links) link.added = null;
    await Promise.all(links.map(applyDelay));
  }

  stopped(id: string): number {
    return this.#link(id).stopped;
  }

  delayed(id: string): number {
    return this.#link(id).delayed;
  }

  roundTrips(id: string, count: number): Promise<readonly number[]> {
    const { first, second } = this.#link(id);
    return first.calls.ping(first.addressOf(second.name), count);
  }

  async #applyCuts(changed: readonly Link[]): Promise<void> {
    const applying = [...new Set(changed.flatMap(({ first, second }) => [first, second]))].map(
      (holder) => {
        const cuts = this.#links.flatMap((link) =>
          waysCut(link).flatMap(([from, to]) =>
            to === holder && link.cut !== null ? [[from.name, link.cut.kind] as const] : [],
          ),
        );
        return holder.setCuts(new Map(cuts));
      },
    );
    await Promise.all(applying);
  }

  #link(id: string): Link {
    const link = this.#links.find(({ name }) => name.id === id);
    if (link !== undefined) return link;
    const hint = `Use ${this.#links.map(({ name }) => name.id).join(", ")}.`;
    throw new HarnessError("BAD_SCENARIO", `there is no link "${id}"`, { hint });
  }
}

function waysCut({ first, second, cut }: Link): readonly (readonly [from: Holder, to: Holder])[] {
  if (cut === null) return [];
  const [forward, backward] = [[first, second] as const, [second, first] as const];
  return { forward: [forward], backward: [backward], both: [forward, backward] }[cut.direction];
}

/** A connection passes the proxy of the node that accepted it, so both holders take part. */
async function applyDelay(link: Link): Promise<void> {
  const { first, second, added, setMs } = link;
  const withOwn = (by = NO_DELAY): LinkDelay => ({ ...by, latencyMs: setMs + by.latencyMs });
  const [forward, backward] = [withOwn(added?.forward), withOwn(added?.backward)];
  link.wasDelayed ||= added !== null || link.ownMs > 0;
  await Promise.all([
    second.setDelay(first.name, [forward, backward]),
    first.setDelay(second.name, [backward, forward]),
  ]);
}

async function proveDelay(link: Link): Promise<void> {
  const { first, second, added, setMs } = link;
  if (added === null) return;
  const least = ({ latencyMs, jitterMs }: LinkDelay): number => latencyMs - jitterMs;
  const addedMs = Math.min(HELD_MAX_MS, least(added.forward) + least(added.backward));
  const heldMs = Math.floor(2 * setMs + addedMs);
  for (; link.added === added; await pause(RETRY_MS)) {
    if (!(await first.calls.isHeld(first.addressOf(second.name), heldMs))) continue;
    link.delayed += 1;
    return;
  }
}
