/**
 * Reconciles one proxy's toxics (Toxiproxy's faults) with the wanted cuts and delays.
 *
 * To change a toxic, Toxiproxy interrupts it and waits, holding the proxy's lock, until it has
 * passed on its data. That never ends if the receiver has gone. So:
 * - A toxic that holds data is switched off, not removed. Its backlog then drains after the call.
 * - A bandwidth limit is switched off while the toxics that feed it change.
 * - A cut stream keeps its delays until the cut ends: an interrupted jam (a cut that queues bytes)
 *   would leak them.
 * - If a call still hangs, the proxy is replaced.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { Proxy as LinkProxy, Toxiproxy } from "toxiproxy-node-client";
import { ProxyHttp } from "./proxy-http.ts";
import { isCut, STREAMS, type Stream, type ToxicSpec } from "./toxics.ts";

/** A toxic call that is not blocked takes milliseconds. */
const impatient = new ProxyHttp("", 1_000);
/** Time for a released backlog to drain before the next call on its stream. */
const DRAIN_MS = 20;

interface Wanted {
  readonly isEnabled: boolean;
  readonly delays: readonly ToxicSpec[];
  readonly cuts: readonly ToxicSpec[];
  /** Cuts that are about to begin. They are added switched off. */
  readonly prepared: readonly ToxicSpec[];
}

export class ToxicChain {
  readonly #server: Toxiproxy;
  #proxy: LinkProxy;
  /** The last proxy that was replaced without a reply to the call that disables it. */
  #abandoned: LinkProxy | null = null;
  #wanted: Wanted;
  #isEnabled: boolean;
  #turn = Promise.resolve();
  /** The toxics on the server by name; null for one that is switched off. */
  readonly #applied = new Map<string, ToxicSpec | null>();
  readonly #drainedAt = { upstream: 0, downstream: 0 };

  constructor(server: Toxiproxy, proxy: LinkProxy) {
    this.#server = server;
    this.#proxy = proxy;
    this.#isEnabled = proxy.enabled;
    this.#wanted = { isEnabled: proxy.enabled, delays: [], cuts: [], prepared: [] };
  }

  get isDelayed(): boolean {
    return this.#wanted.delays.length > 0;
  }

  /** Reads the toxics that an earlier owner left on the proxy. */
  async load(): Promise<void> {
    const path = `${this.#proxy.getPath()}/toxics`;
    const { data } = await this.#server.api.get<(ToxicSpec & { toxicity: number })[] | null>(path);
    for (const { toxicity, ...toxic } of data ?? []) {
      this.#applied.set(toxic.name, toxicity === 0 ? null : toxic);
    }
  }

  change(change: Partial<Wanted>): Promise<void> {
    return this.#inTurn(() => this.#apply(change));
  }

  /** Creates the proxy again, with its toxics, if it is not among the server's `names`. */
  async restore(names: readonly string[]): Promise<void> {
    if (names.includes(this.#proxy.name)) return;
    await this.#inTurn(async () => {
      await this.#create(this.#proxy.name);
      await this.#enable(this.#wanted.isEnabled);
    });
  }

  #inTurn(act: () => Promise<void>): Promise<void> {
    this.#turn = this.#turn.then(act, act);
    return this.#turn;
  }

  async #apply(change: Partial<Wanted>): Promise<void> {
    this.#wanted = { ...this.#wanted, ...change };
    if (!this.#wanted.isEnabled) await this.#enable(false);
    const results = await Promise.allSettled(
      STREAMS.both.map((direction) => this.#reconcile(direction)),
    );
    // If the server itself has failed, this reports it.
    if (results.some(({ status }) => status === "rejected")) await this.#recreate();
    await this.#enable(this.#wanted.isEnabled);
  }

  remove(): Promise<void> {
    return this.#proxy.remove();
  }

  async #reconcile(stream: Stream): Promise<void> {
    const own = (toxics: Iterable<ToxicSpec | null>): readonly ToxicSpec[] =>
      [...toxics].flatMap((toxic) => (toxic?.stream === stream ? toxic : []));
    const [cut] = own(this.#wanted.cuts);
    const oldCut = own(this.#applied.values()).find(isCut);
    if (cut?.name !== oldCut?.name) {
      // The new cut comes first, so that nothing slips through between the two.
      if (cut !== undefined) await this.#set(cut, true);
      if (oldCut !== undefined) await this.#set(oldCut, false);
    }
    for (const toxic of own(this.#wanted.prepared)) {
      if (cut === undefined && !this.#applied.has(toxic.name)) await this.#set(toxic, false);
    }
    const old = own(this.#applied.values());
    const wanted = own(this.#wanted.delays);
    if (cut !== undefined || isDeepStrictEqual(new Set(old), new Set(wanted))) return;
    const limits = old.filter(({ type }) => type === "bandwidth");
    const surplus = old.filter(({ name }) => !wanted.some((toxic) => toxic.name === name));
    for (const toxic of [...limits, ...surplus]) await this.#set(toxic, false);
    for (const toxic of wanted) await this.#set(toxic, true);
  }

  async #set(toxic: ToxicSpec, isOn: boolean): Promise<void> {
    const { name, stream, type } = toxic;
    const state = isOn ? toxic : null;
    if (isDeepStrictEqual(this.#applied.get(name), state)) return;
    const drainMs = this.#drainedAt[stream] - performance.now();
    if (drainMs > 0) await sleep(drainMs);
    const isKnown = this.#applied.has(name);
    const path = `${this.#proxy.getPath()}/toxics${isKnown ? `/${name}` : ""}`;
    if (!isOn && isKnown && type === "timeout") {
      // Removing a blackhole closes its connections, which cannot go on with bytes missing.
      await impatient.delete(path);
      this.#applied.delete(name);
    } else {
      await impatient.post(path, { ...toxic, toxicity: isOn ? 1 : 0 });
      this.#applied.set(name, state);
    }
    if (isKnown) this.#drainedAt[stream] = performance.now() + DRAIN_MS;
  }

  /** The old proxy's connections close or fall silent, and the bytes they hold are lost. */
  async #recreate(): Promise<void> {
    const { listen, upstream } = this.#proxy;
    let { name } = this.#proxy;
    try {
      await impatient.post(this.#proxy.getPath(), { listen, upstream, enabled: false });
      await this.#proxy.remove();
    } catch {
      // It has freed its port but cannot stop. Removing it would block the whole server.
      name = `${name}-x`;
      this.#abandoned = this.#proxy;
    }
    await this.#create(name);
  }

  async #create(name: string): Promise<void> {
    const { listen, upstream } = this.#proxy;
    this.#proxy = await this.#server.createProxy({ name, listen, upstream, enabled: false });
    this.#isEnabled = false;
    this.#applied.clear();
    for (const toxic of [...this.#wanted.delays, ...this.#wanted.cuts]) {
      await this.#server.api.post(`${this.#proxy.getPath()}/toxics`, { ...toxic, toxicity: 1 });
      this.#applied.set(toxic.name, toxic);
    }
  }

  async #enable(enabled: boolean): Promise<void> {
    if (this.#isEnabled === enabled) return;
    const { listen, upstream } = this.#proxy;
    const update = () => this.#proxy.update({ listen, upstream, enabled });
    await update().catch(async (error: unknown) => {
      if (this.#abandoned === null) throw error;
      // On a starved machine that call may never have arrived, so the port is still taken.
      await this.#abandoned.update({ listen, upstream, enabled: false }).catch(() => undefined);
      await update();
    });
    this.#isEnabled = enabled;
  }
}
