/**
 * Cuts and delays the links between containers, and proves the effect. Faults are applied in each
 * node's holder: a sidecar container that owns its network namespace, firewall and proxy.
 *
 * Two nodes have one link, whichever of them connects. `forward` is the direction from the end that
 * the topology names as `dialler` to its `listener`.
 */

import type { Geography, LinkDelay, LinkName, Topology } from "../../../rig/rig.ts";
import { distanceOf } from "../../../rig/sites.ts";
import { HarnessError } from "../../../support/errors.ts";
import { pause } from "../../process/deadline.ts";
import { type Delays, type Link, type LinkHost, LinkTable } from "../../proxy/link-table.ts";
import type { Holder } from "./holder.ts";

/** A ping that is held back for this long proves a longer delay too. */
const HELD_MAX_MS = 200;
const RETRY_MS = 100;

type Way = readonly [from: Holder, to: Holder];

export class HolderLinks extends LinkTable {
  /** The links on which packets passed a cut. */
  readonly leaks = new Set<string>();
  /** The links that have had a delay at some time. */
  readonly everDelayed = new Set<LinkName>();
  readonly #holderOf: (node: string) => Holder;

  constructor(
    topology: Topology,
    geography: Geography,
    bed: LinkHost & { holderOf: (node: string) => Holder },
  ) {
    super([...topology.links, ...(topology.clientLinks ?? [])], geography, bed, (link, at) => {
      const { linkDelayMs, quorumRtt = 2 * linkDelayMs } = at;
      const atThird = [link.dialler, link.listener].filter(
        (end) => topology.sites?.[end] === "third",
      );
      return [distanceOf(link, topology, at), quorumRtt / 2][atThird.length] ?? 0;
    });
    this.#holderOf = bed.holderOf;
  }

  /** Call it once the holders run. */
  applyDistances(): Promise<void> {
    return this.applyDelays(this.all.filter(({ ownMs }) => ownMs > 0));
  }

  roundTrips(id: string, count: number): Promise<readonly number[]> {
    const [first, second] = this.#endsOf(this.of(id));
    return first.calls.ping(first.addressOf(second.name), count).catch((cause: unknown) => {
      const hint = "Heal the link first.";
      throw new HarnessError("PROXY_FAILED", `no reply to a ping on ${id}`, { hint, cause });
    });
  }

  /**
   * To prove a cut, each sender sends a test datagram (a knock) on every path. The receiver must
   * get none, and its firewall must count drops.
   */
  protected async applyCuts(links: readonly Link[]): Promise<void> {
    const applying = [...new Set(links.flatMap((link) => this.#endsOf(link)))].map((holder) => {
      const cuts = this.all.flatMap((link) =>
        this.#waysCut(link).flatMap(([from, to]) =>
          to === holder && link.cut !== null ? [[from.name, link.cut.kind] as const] : [],
        ),
      );
      return holder.setCuts(new Map(cuts));
    });
    await Promise.all(applying);
    const ways = links.flatMap((link) => this.#waysCut(link));
    await Promise.all(ways.map(([from, to]) => from.knock(to)));
    const reading = [...new Set(ways.map(([, to]) => to))].map(
      async (to) =>
        [to, { drops: await to.counters(), knocks: await to.calls.takeKnocks() }] as const,
    );
    const seen = new Map(await Promise.all(reading));
    for (const link of links.filter(({ cut }) => cut !== null)) {
      const own = this.#waysCut(link).map(([{ name }, to]) => ({ name, ...seen.get(to) }));
      if (own.some(({ name, knocks }) => knocks?.includes(name))) this.leaks.add(link.name.id);
      else
        link.stopped += Math.min(...own.map(({ name, drops }) => drops?.get(`cut ${name}`) ?? 0));
    }
  }

  /** A connection passes the proxy of the node that accepted it, so both holders take part. */
  protected async setDelays(link: Link, { forward, backward }: Delays): Promise<void> {
    const [first, second] = this.#endsOf(link);
    if (link.added !== null || link.ownMs > 0) this.everDelayed.add(link.name);
    await Promise.all([
      second.setDelay(first.name, [forward, backward]),
      first.setDelay(second.name, [backward, forward]),
    ]);
  }

  protected async proveDelay(link: Link): Promise<void> {
    const { added, setMs, delayed: before } = link;
    if (added === null) return;
    const [first, second] = this.#endsOf(link);
    const least = ({ latencyMs, jitterMs }: LinkDelay): number => latencyMs - jitterMs;
    const addedMs = Math.min(HELD_MAX_MS, least(added.forward) + least(added.backward));
    const heldMs = Math.floor(2 * setMs + addedMs);
    for (; link.added === added && link.delayed === before; await pause(RETRY_MS))
      if (await first.calls.isHeld(first.addressOf(second.name), heldMs)) link.delayed += 1;
  }

  #endsOf({ name }: Link): Way {
    return [this.#holderOf(name.dialler), this.#holderOf(name.listener)];
  }

  #waysCut(link: Link): readonly Way[] {
    if (link.cut === null) return [];
    const forward = this.#endsOf(link);
    const backward: Way = [forward[1], forward[0]];
    const ways = { forward: [forward], backward: [backward], both: [forward, backward] };
    return ways[link.cut.direction];
  }
}
