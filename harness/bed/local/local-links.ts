/** Cuts and delays links through the proxy, and probes them to prove the effect. */

import type { Micros } from "../../record/types.ts";
import type {
  CutKind,
  Direction,
  Geography,
  LinkDelay,
  LinkName,
  Topology,
} from "../../rig/rig.ts";
import { distanceOf } from "../../rig/sites.ts";
import { HarnessError } from "../../support/errors.ts";
import type { ProxyLink, ProxyLinks } from "../proxy/proxy-links.ts";
import type { AddressPlan, LinkPlan } from "./address-plan.ts";
import { calibrate } from "./calibrate.ts";
import { type CutWatch, watchCut } from "./cut-watch.ts";
import { type DelayWatch, watchDelay } from "./delay-watch.ts";
import { proxyNameOf } from "./link-names.ts";
import { probeLink } from "./link-probe.ts";
import { measureRoundTrips } from "./round-trips.ts";

/** Ten round trips through a proxy take 5 ms. */
const SILENT_AFTER_MS = 200;
/** Generous, because a cut can be proven only on a link that was seen working. */
const WHOLE_WITHIN_MS = 1_000;
/** On a longer link the proxy's own time is about 1 %, and pings would delay the start. */
const CALIBRATED_MAX_MS = 120;

type Pinger = (link: LinkPlan["listen"], count: number) => Promise<readonly number[]>;

interface LinkState {
  readonly plan: LinkPlan;
  /** The one-way delay of the distance alone, without faults. */
  ownMs: number;
  /** The part of `ownMs` that the proxy is told to add. Its own time makes up the rest. */
  setMs: number;
  /** The link passed a probe before the cut, so silence proves the cut. */
  answered: boolean;
  watch: CutWatch | null;
  /** The total of finished watches. */
  stopped: number;
  forward: LinkDelay;
  backward: LinkDelay;
  delayWatch: DelayWatch | null;
  delayed: number;
}

interface LinkHost {
  proxy(): ProxyLinks;
  now(): Micros;
  /** Re-evaluates the bed's waits. */
  wake(): void;
}

/** Implements the link methods of the bed. */
export class LocalLinks {
  /** Set by a system that gives its links their own `delayMs`, so that `move` can change those. */
  linksAt: (geography: Geography) => readonly LinkName[] = () => [];
  readonly #bed: LinkHost;
  readonly #topology: Topology;
  readonly #links: ReadonlyMap<string, LinkState>;
  #geography: Geography;
  #ping: Pinger = measureRoundTrips;

  constructor({ links, topology }: AddressPlan, geography: Geography, bed: LinkHost) {
    this.#geography = geography;
    this.#topology = topology;
    this.#bed = bed;
    this.#links = new Map(
      links.map((plan) => [plan.id, newState(plan, distanceOf(plan, topology, geography))]),
    );
  }

  /** The links as the proxy must create them. */
  planned(): readonly ProxyLink[] {
    return [...this.#links.values()].map(({ plan, ownMs: delayMs }) => {
      return { name: proxyNameOf(plan), listen: plan.listen, upstream: plan.upstream, delayMs };
    });
  }

  get geography(): Geography {
    return this.#geography;
  }

  /** Gives every link the delay of a new distance. Active faults stay on top of it. */
  async move(geography: Geography): Promise<void> {
    const moved = this.linksAt(geography);
    this.#geography = geography;
    for (const state of this.#links.values()) {
      const before = state.ownMs;
      const link = moved.find(({ id }) => id === state.plan.id) ?? state.plan;
      state.ownMs = distanceOf(link, this.#topology, geography);
      if (state.ownMs === before) continue;
      state.setMs = state.ownMs;
      await this.#applyDelay(state);
    }
    await this.calibrate();
  }

  /**
   * Measures one healthy link of each length, and adjusts all links of that length.
   * @param ping replaces the WebSocket ping from now on
   */
  async calibrate(ping: Pinger = this.#ping): Promise<void> {
    this.#ping = ping;
    const all = [...this.#links.values()];
    for (const ownMs of new Set(all.map((state) => state.ownMs))) {
      const states = all.filter((state) => state.ownMs === ownMs);
      const healthy = states.find(({ watch, delayWatch }) => (watch ?? delayWatch) === null);
      if (healthy === undefined || ownMs === 0 || 2 * ownMs > CALIBRATED_MAX_MS) continue;
      const set = async (delayMs: number): Promise<void> => {
        for (const state of states) state.setMs = delayMs / 2;
        await Promise.all(states.map((state) => this.#applyDelay(state)));
      };
      // A listener that is down leaves the delay as it is, which errs on the long side.
      const measure = (count: number) => ping(healthy.plan.listen, count).catch(() => [2 * ownMs]);
      await calibrate({ set, measure }, 2 * ownMs, Math.round(2 * healthy.setMs));
    }
  }

  async cut(links: readonly string[], kind: CutKind, direction: Direction): Promise<Micros> {
    if (kind === "refuse" && direction !== "both") {
      throw new HarnessError("BAD_SCENARIO", `a refused link has no direction: ${direction}`, {
        hint: 'Cut "both", or use "blackhole" or "jam".',
      });
    }
    const states = links.map((id) => this.#link(id));
    await Promise.all(states.map((state) => this.#probeWhole(state)));
    const at = this.#bed.now();
    await Promise.all(
      states.map(({ plan }) => this.#bed.proxy().cut(proxyNameOf(plan), kind, direction)),
    );
    for (const state of states) {
      endWatch(state);
      if (!state.answered && kind !== "refuse") continue;
      state.watch = watchCut(
        state.plan.listen,
        { kind, direction },
        { silentAfterMs: this.#silentAfterMs(state), onStopped: () => this.#bed.wake() },
      );
    }
    return at;
  }

  async mend(links: readonly string[]): Promise<void> {
    const states = links.map((id) => this.#link(id));
    for (const state of states) endWatch(state);
    await Promise.all(states.map(({ plan }) => this.#bed.proxy().mend(proxyNameOf(plan))));
  }

  stopped(link: string): number {
    const { stopped, watch } = this.#link(link);
    return stopped + (watch?.stopped() ?? 0);
  }

  async delay(links: readonly string[], by: LinkDelay, direction: Direction): Promise<Micros> {
    const states = links.map((id) => this.#link(id));
    // A long delay may be healed before any probe returns. Silence then proves it, as for a cut.
    const isLong = leastOf(by) > SILENT_AFTER_MS;
    if (isLong) await Promise.all(states.map((state) => this.#probeWhole(state)));
    const at = this.#bed.now();
    for (const state of states) {
      if (direction !== "backward") state.forward = by;
      if (direction !== "forward") state.backward = by;
    }
    await Promise.all(states.map((state) => this.#applyDelay(state)));
    for (const state of states) {
      endDelayWatch(state);
      const isSilenceProof = isLong && state.answered && state.watch === null;
      state.delayWatch = watchDelay(state.plan.listen, {
        leastMs: Math.floor(leastOf(state.forward) + leastOf(state.backward)),
        isSilenceProof,
        silentAfterMs: isSilenceProof
          ? SILENT_AFTER_MS + 2 * state.ownMs
          : this.#silentAfterMs(state),
        onHeld: () => this.#bed.wake(),
      });
    }
    return at;
  }

  async undelay(links: readonly string[]): Promise<void> {
    const states = links.map((id) => this.#link(id));
    for (const state of states) {
      endDelayWatch(state);
      state.forward = NO_DELAY;
      state.backward = NO_DELAY;
    }
    await Promise.all(states.map((state) => this.#applyDelay(state)));
  }

  roundTrips(link: string, count: number): Promise<readonly number[]> {
    return measureRoundTrips(this.#link(link).plan.listen, count);
  }

  delayed(link: string): number {
    const { delayed, delayWatch } = this.#link(link);
    return delayed + (delayWatch?.held() ?? 0);
  }

  /** Ends all probes. Idempotent. */
  close(): void {
    for (const state of this.#links.values()) {
      endWatch(state);
      endDelayWatch(state);
    }
  }

  #link(id: string): LinkState {
    const state = this.#links.get(id);
    if (state !== undefined) return state;
    const names = [...this.#links.keys()].join(", ");
    throw new HarnessError("BAD_SCENARIO", `there is no link "${id}"`, { hint: `Use ${names}.` });
  }

  /** Probes the link before a fault. A link that is already cut keeps its earlier result. */
  async #probeWhole(state: LinkState): Promise<void> {
    if (state.watch !== null) return;
    const patience = Math.max(WHOLE_WITHIN_MS, this.#silentAfterMs(state));
    const result = await probeLink(state.plan.listen, patience);
    state.answered = result === "answered";
  }

  /** Three one-way trips (connect, request, reply), doubled, plus slack for a loaded machine. */
  #silentAfterMs({ ownMs, forward, backward }: LinkState): number {
    const added = Math.max(...[forward, backward].map((by) => by.latencyMs + by.jitterMs));
    return SILENT_AFTER_MS + 6 * (ownMs + added);
  }

  #applyDelay({ plan, setMs, forward, backward }: LinkState): Promise<void> {
    const withOwn = (by: LinkDelay): LinkDelay => ({ ...by, latencyMs: setMs + by.latencyMs });
    return this.#bed.proxy().delay(proxyNameOf(plan), withOwn(forward), withOwn(backward));
  }
}

function newState(plan: LinkPlan, ownMs: number): LinkState {
  const cut = { answered: false, watch: null, stopped: 0 };
  return {
    plan,
    ownMs,
    setMs: ownMs,
    ...cut,
    forward: NO_DELAY,
    backward: NO_DELAY,
    delayWatch: null,
    delayed: 0,
  };
}

const NO_DELAY: LinkDelay = { latencyMs: 0, jitterMs: 0, rateKBps: 0 };

/** A lower bound that a jittered delay usually exceeds. */
function leastOf({ latencyMs, jitterMs }: LinkDelay): number {
  return Math.max(latencyMs - jitterMs, latencyMs / 2);
}

function endDelayWatch(state: LinkState): void {
  state.delayWatch?.stop();
  state.delayed += state.delayWatch?.held() ?? 0;
  state.delayWatch = null;
}

function endWatch(state: LinkState): void {
  state.watch?.stop();
  state.stopped += state.watch?.stopped() ?? 0;
  state.watch = null;
}
