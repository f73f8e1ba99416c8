/**
 * Cuts and delays the links between real processes through Toxiproxy, and proves that each fault
 * took effect. A probe is a test request through the link's proxy (`link-probe.ts`). A cut is
 * proven when a link that replied before stops replying, and a delay when the reply is late.
 *
 * A link may have loops: extra proxies that get the same faults, through which a node connects to
 * itself (`address-plan.ts`).
 *
 * A link whose listener replies to no probe gets a twin: an extra proxy with the same faults, which
 * leads to a listener of the harness. Its probes go through the twin, and never reach the server.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { invariant } from "../../../node/core/invariant.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import type { Micros } from "../../record/types.ts";
import type { Carried } from "../../rig/bed.ts";
import type { CutKind, Direction, Geography, LinkDelay } from "../../rig/rig.ts";
import { distanceOf, relayedOver } from "../../rig/sites.ts";
import { type Delays, type Link, type LinkHost, LinkTable, NO_DELAY } from "../proxy/link-table.ts";
import type { LinkControl, ProxyLink } from "../proxy/proxy-links.ts";
import { type AddressPlan, type LinkPlan, twinEndpointOf } from "./address-plan.ts";
import { isCutOn, LastPackets, mayQueue, type Way } from "./last-packets.ts";
import { proxyNameOf } from "./link-names.ts";
import { onlyGreets, type ProbeResult, probeLink } from "./link-probe.ts";
import { measureRoundTrips } from "./round-trips.ts";

/** A probe with no reply for this long counts as silent. Ten proxied round trips take 5 ms. */
const SILENT_AFTER_MS = 200;
/** Timeout of the probe before a cut. Generous, since only a link seen working can prove a cut. */
const WHOLE_WITHIN_MS = 1_000;
/** Silence for this long plus four normal round trips is a provisional proof of a short cut. */
const EARLY_PROOF_MS = 10;
const PROBE_EVERY_MS = 1_000;
/** A delay's probe that proved nothing is retried sooner, or a short fault would get only one. */
const RETRY_MS = 100;

type Planned = Link<LinkPlan>;

/** Tests a link from the machine of the node that opens it. */
export interface Prober {
  probe(link: LinkPlan["listen"], silentAfterMs: number): Promise<ProbeResult>;
  roundTrips(link: LinkPlan["listen"], count: number): Promise<readonly number[]>;
}

const FROM_THIS_MACHINE: Prober = { probe: probeLink, roundTrips: measureRoundTrips };

export class LocalLinks extends LinkTable<LinkPlan> {
  /** Calibration's ping. A system whose nodes do not speak WebSocket replaces it. */
  pinger: (link: LinkPlan["listen"], count: number) => Promise<readonly number[]> =
    measureRoundTrips;
  /** Called when a link with loops changes. A system that asked for loops replaces it. */
  tellLoopOwners: () => Promise<void> = () => Promise.resolve();
  readonly #prober: Prober;
  readonly #proxy: () => LinkControl;
  /** Round trip in ms of each link that replied before its fault. Silence then proves the fault. */
  readonly #answered = new Map<Planned, number>();
  /** By link id. */
  readonly #twins = new Map<string, ProxyLink>();
  readonly #lastPackets = new LastPackets();
  readonly #topology: AddressPlan["topology"];
  #isClosed = false;

  constructor(
    plan: AddressPlan,
    geography: Geography,
    bed: LinkHost & { proxy: () => LinkControl },
    prober = FROM_THIS_MACHINE,
  ) {
    super(plan.links, geography, bed, (link, at) => distanceOf(link, plan.topology, at));
    this.#proxy = bed.proxy;
    this.#prober = prober;
    this.#topology = plan.topology;
  }

  /** The links as the proxy must create them. */
  planned(): readonly ProxyLink[] {
    return this.all.flatMap(({ name, ownMs: delayMs }) =>
      proxiesOf(name).map((proxy) => ({ ...proxy, delayMs })),
    );
  }

  /**
   * Call it before any fault.
   * @param upstreams by link id, a listener that replies to any bytes
   */
  async addTwins(upstreams: ReadonlyMap<string, Endpoint>): Promise<void> {
    const proxy = this.#proxy();
    invariant(proxy.create !== undefined, "only links on this machine get twins");
    for (const [id, upstream] of upstreams) {
      const { name: plan, setMs: delayMs } = this.of(id);
      const name = `${proxyNameOf(plan)}-twin`;
      this.#twins.set(id, { name, listen: twinEndpointOf(plan), upstream, delayMs });
    }
    await proxy.create([...this.#twins.values()]);
  }

  /** Where the probes of a link connect. */
  probeTargetOf(id: string): LinkPlan["listen"] {
    return (this.#twins.get(id) ?? this.of(id).name).listen;
  }

  /** The links with loops that have neither distance nor a fault. */
  clearLinks(): readonly string[] {
    const isClear = ({ ownMs, cut, added }: Planned): boolean =>
      ownMs === 0 && cut === null && added === null;
    const looped = this.all.filter(({ name }) => name.loops !== undefined);
    return looped.filter(isClear).map(({ name }) => name.id);
  }

  roundTrips(id: string, count: number): Promise<readonly number[]> {
    return this.#prober.roundTrips(this.of(id).name.listen, count);
  }

  carried(id: string): Promise<Carried | null> {
    return this.#proxy().carried(proxyNameOf(this.of(id).name));
  }

  /** The probe in `prepare` then takes a round trip, which is the time that `prepareCut` needs. */
  override async cut(ids: readonly string[], kind: CutKind, direction: Direction): Promise<Micros> {
    const proxies = ids.flatMap((id) => proxiesOf(this.of(id).name));
    await Promise.all(
      proxies.map(async ({ name }) => this.#proxy().prepareCut?.(name, kind, direction)),
    );
    return super.cut(ids, kind, direction);
  }

  /** A process has ended. What it left waiting in a proxy will not arrive. */
  noteEnd(process: string): void {
    for (const link of this.all) {
      const { dialler, listener } = link.name;
      if (process === dialler) this.#endSender(link, "forward");
      if (process === listener) this.#endSender(link, "backward");
      if (!relayedOver(link.name, this.#topology).includes(process)) continue;
      this.#lastPackets.noteEnd(link, "forward", performance.now());
      this.#lastPackets.noteEnd(link, "backward", performance.now());
    }
  }

  #endSender(link: Planned, way: Way): void {
    const delayMs = this.#lastPackets.noteEnd(link, way, performance.now());
    if (!mayQueue(link, way)) return;
    const dropBacklog = (): void => {
      // A lost proxy breaks the run by itself.
      if (!this.#isClosed && !isCutOn(link, way)) this.#dropBytes(link).catch(() => undefined);
    };
    setTimeout(dropBacklog, delayMs).unref();
  }

  /** A proxy drops bytes only with their connections. */
  async #dropBytes(link: Planned): Promise<void> {
    const name = proxyNameOf(link.name);
    await this.#proxy().cut(name, "refuse", "both");
    await this.#setCut(name, link);
  }

  #setCut(proxy: string, { cut }: Planned): Promise<void> {
    if (cut === null) return this.#proxy().mend(proxy);
    return this.#proxy().cut(proxy, cut.kind, cut.direction);
  }

  /** Ends all probes. Idempotent. */
  close(): void {
    this.#isClosed = true;
    for (const link of this.all) Object.assign(link, { cut: null, added: null });
  }

  protected override ping({ name }: Planned, count: number): Promise<readonly number[]> {
    return this.pinger(this.probeTargetOf(name.id), count);
  }

  /** A link that is already cut keeps its earlier result. */
  protected override async prepare(links: readonly Planned[], by?: LinkDelay): Promise<void> {
    if (by !== undefined && !isLong(by)) return;
    const whole = links.filter((link) => link.cut === null || !this.#answered.has(link));
    const probing = whole.map(async (link) => {
      const patience = Math.max(WHOLE_WITHIN_MS, silentAfterMs(link));
      const begin = performance.now();
      const result = await this.#probe(link, patience);
      if (result === "answered") this.#answered.set(link, performance.now() - begin);
      else this.#answered.delete(link);
    });
    await Promise.all(probing);
  }

  protected async applyCuts(links: readonly Planned[]): Promise<void> {
    const applying = links.map(async (link) => {
      if (this.#lastPackets.noteCut(link, performance.now())) await this.#dropBytes(link);
      await this.#changeProxies(link.name, (proxy) => this.#setCut(proxy, link));
    });
    await Promise.all(applying);
    for (const link of links) void this.#watchCut(link);
  }

  protected setDelays({ name }: Planned, { forward, backward }: Delays): Promise<void> {
    return this.#changeProxies(name, (proxy) => this.#proxy().delay(proxy, forward, backward));
  }

  async #changeProxies(plan: LinkPlan, change: (proxy: string) => Promise<void>): Promise<void> {
    const changes = proxiesOf(plan).map(({ name }) => change(name));
    const twin = this.#twins.get(plan.id);
    // Only after the link's own proxy has confirmed, so that the twin proves nothing early.
    if (twin !== undefined) changes.push(Promise.all(changes).then(() => change(twin.name)));
    if (plan.loops !== undefined) changes.push(this.tellLoopOwners());
    await Promise.all(changes);
  }

  protected async proveDelay(link: Planned, by: LinkDelay): Promise<void> {
    const { added, delayed: before } = link;
    if (added === null) return;
    const isOneWay = onlyGreets(this.probeTargetOf(link.name.id));
    const leastMs = Math.floor((isOneWay ? 0 : leastOf(added.forward)) + leastOf(added.backward));
    if (isOneWay && leastMs === 0) return;
    const isSilenceProof = isLong(by) && this.#answered.has(link) && link.cut === null;
    const patience = isSilenceProof ? SILENT_AFTER_MS + 2 * link.ownMs : silentAfterMs(link);
    while (link.added === added) {
      const begin = performance.now();
      const result = await this.#probe(link, patience);
      const isLate = result === "answered" && performance.now() - begin >= leastMs;
      if (link.added === added && (isLate || (result === "silent" && isSilenceProof))) {
        link.delayed += 1;
        this.bed.wake();
      }
      await sleep(link.delayed > before ? PROBE_EVERY_MS : RETRY_MS, null, { ref: false });
    }
  }

  #probe({ name }: Planned, patienceMs: number): Promise<ProbeResult> {
    return this.#prober.probe(this.probeTargetOf(name.id), patienceMs);
  }

  async #watchCut(link: Planned): Promise<void> {
    const { cut } = link;
    if (cut === null || (cut.kind !== "refuse" && !this.#answered.has(link))) return;
    // The link worked before, so a close means a lost reply.
    const lost: ProbeResult[] = cut.direction === "backward" ? ["silent", "closed"] : ["silent"];
    const proofs = cut.kind === "refuse" ? ["refused"] : lost;
    const patience = silentAfterMs(link);
    for (; link.cut === cut; await sleep(PROBE_EVERY_MS, null, { ref: false })) {
      // A short cut ends before the probe does. A later reply withdraws the early proof.
      let early = 0;
      const earlyMs = EARLY_PROOF_MS + 4 * (this.#answered.get(link) ?? 0);
      const timer = setTimeout(() => {
        early = Number(link.cut === cut && cut.kind !== "refuse");
        link.stopped += early;
        this.bed.wake();
      }, earlyMs);
      const result = await this.#probe(link, patience);
      clearTimeout(timer);
      if (link.cut === cut) link.stopped += Number(proofs.includes(result)) - early;
      this.bed.wake();
    }
  }
}

/** The link's own proxy, then those of its loops. */
function proxiesOf(plan: LinkPlan): readonly Omit<ProxyLink, "delayMs">[] {
  const { listen, relay, upstream, loops = [] } = plan;
  const name = proxyNameOf(plan);
  return [
    { name, listen, upstream: relay ?? upstream },
    ...loops.map(({ owner, ...ends }) => ({ name: `${name}-loop-${owner}`, ...ends })),
  ];
}

/** Three one-way trips (connect, request, reply), doubled, plus slack for a loaded machine. */
function silentAfterMs({ ownMs, added }: Planned): number {
  const { forward = NO_DELAY, backward = NO_DELAY } = added ?? {};
  const addedMs = Math.max(...[forward, backward].map((by) => by.latencyMs + by.jitterMs));
  return SILENT_AFTER_MS + 6 * (ownMs + addedMs);
}

/** A lower bound that a jittered delay usually exceeds. */
function leastOf({ latencyMs, jitterMs }: LinkDelay): number {
  return Math.max(latencyMs - jitterMs, latencyMs / 2);
}

/** A long delay may be healed before any probe returns. Silence then proves it, as for a cut. */
function isLong(by: LinkDelay): boolean {
  return leastOf(by) > SILENT_AFTER_MS;
}
