/**
 * Runs the client load of a test, on every test bed and system. `RunningLoad.start` waits for
 * service and starts the clients. `finish` stops them and reads back every key that may exist.
 *
 * - A place is one VM as reached from one site. Each place has its own probe.
 * - A space is a group of places whose clients share keys.
 * - A seat is where one client connects, together with the recorder of its operations.
 */
import type { KeyRead, Micros } from "../record/types.ts";
import type { LoneCommand, ProbeStatus } from "../rig/client.ts";
import { type Clock, type DialOptions, type Endpoint, TIMEOUT_MS } from "../rig/connection.ts";
import type { Workload, WorkloadSpec } from "../rig/rig.ts";
import { HarnessError } from "../support/errors.ts";
import { VALUE_BYTES } from "./builtin/generator.ts";
import { httpEndpoint, PING } from "./clients/http.ts";
import { dialFor, hasOwnOperations, type Owner } from "./clients/own-operations.ts";
import type { Choice } from "./history/choice.ts";
import type { Recorder } from "./history/recorder.ts";
import { Bulk, inOrder } from "./pacing/bulk.ts";
import { endIdleClients, type IdleClient, startIdleClient } from "./pacing/idle-clients.ts";
import { type Loop, type Seat, startClosedLoop, startOpenLoop } from "./pacing/loops.ts";
import {
  type ClientPlace,
  dealt,
  type KeySpace,
  keySpacesOf,
  placesOf,
  requireOneLoad,
  type SiteTarget,
} from "./places.ts";
import { Backlog } from "./probe/backlog.ts";
import { slowerPeriodUs } from "./probe/capacity.ts";
import { type LagMeter, startLagMeter } from "./probe/lag-meter.ts";
import { type Probe, probeWrite, startProbe } from "./probe/probe.ts";
import { ProbeCleaner } from "./probe/probe-cleaner.ts";
import { choosePace, oneAtATime, type ProbePace } from "./probe/probe-pace.ts";
import { worstStatus } from "./probe/steadiness.ts";
import { type Reading, type Replicas, readBack, readFromReplicas } from "./read-back/read-back.ts";
import { awaitService, readyMsOf } from "./readiness.ts";
import { isUrl, workloadOf } from "./registry.ts";
import type { RequestLoad, RequestSetting } from "./requests/load.ts";
import { Scripts } from "./scripts.ts";
import { traitsOf } from "./traits.ts";

export interface LoadOptions {
  readonly spec: Omit<WorkloadSpec, "sites">;
  /** One entry for each VM and site. */
  readonly targets: readonly SiteTarget<Endpoint>[];
  readonly recorder: Recorder;
  readonly clock: Clock;
  /** The workload broke its contract, so the run must end as broken. */
  readonly onError: (error: HarnessError) => void;
  /** How long the first reply may take, and then the workload's set-up. Default 10 s. */
  readonly readyMs?: number;
  /** Limit on live probe keys, and separately on the workload's. Default 8,000. */
  readonly liveMax?: number;
  readonly replicas?: Replicas;
  readonly earlierSetup?: RequestSetting["earlierSetup"];
}

const LIVE_MAX = 8_000;

type Space = KeySpace<Endpoint> & {
  readonly scripts: Scripts | null;
  /** Present for a user's `.http` file. The probe then sends that file's write request. */
  readonly requests?: RequestLoad | undefined;
};

interface Probing {
  readonly place: ClientPlace<Endpoint>;
  readonly probe: Probe;
  readonly cleaner: ProbeCleaner | null;
}

export class RunningLoad implements Workload {
  /** When the probe was last served. */
  lastAckAt: Micros;
  isWarmingUp = true;
  probeTimeoutMs: number | undefined;
  readonly #options: LoadOptions;
  readonly #owner: Owner;
  readonly #places: readonly ClientPlace<Endpoint>[];
  #spaces: readonly Space[] = [];
  #probing: readonly Probing[] = [];
  #loops: readonly Loop[] = [];
  #idle: IdleClient[] = [];
  /** Connections of the set-up and the read-back. */
  readonly #bulks: Bulk[] = [];
  #lag: LagMeter | null = null;
  #isFaultWindow = false;
  #isClosed = false;

  /** @throws HarnessError BAD_SCENARIO if the workload is not loaded */
  constructor(options: LoadOptions) {
    const { spec, clock, targets, recorder, onError } = options;
    const { workload = "reference", options: settings = {} } = spec;
    const hint = "See docs/guides/extending.md.";
    this.#options = options;
    this.#owner = {
      definition: workloadOf(workload),
      options: settings,
      clock,
      onMisuse: (why) => onError(new HarnessError("BAD_SCENARIO", `${workload}: ${why}`, { hint })),
    };
    this.#places = placesOf(targets, recorder).map((place) =>
      isUrl(workload)
        ? { ...place, target: httpEndpoint(new URL(workload), settings, place.target) }
        : place,
    );
    this.lastAckAt = clock.now();
  }

  /**
   * Waits for the first reply at every site, then begins the warm-up.
   * @throws HarnessError WORKLOAD_FAILED without a reply; BAD_SCENARIO if the set-up fails
   */
  async start(onProgress?: (line: string) => void): Promise<void> {
    const { spec, clock, recorder, liveMax = LIVE_MAX } = this.#options;
    const { readyMs = readyMsOf(spec) } = this.#options;
    const isClosed = (): boolean => this.#isClosed;
    const beganAt = clock.now();
    const deadline = beganAt + readyMs * 1_000;
    const spaces = keySpacesOf(spec, this.#places, liveMax);
    if (traitsOf(spec.workload).requests)
      this.#spaces = spaces.map((space) => this.#withRequests(space));
    else await awaitService(clock, this.#places, { ...spec, readyMs, isClosed });
    for (const { requests } of this.#spaces) await requests?.prove(readyMs, onProgress);
    requireOneLoad(this.#spaces);
    if (spec.warmsEmulator === true) onProgress?.("warming the application");
    const places = this.#places.map((place) => this.#probedAt(place));
    const takesTurns = this.#spaces.some(({ requests }) => requests?.turnMs !== undefined);
    const pace = await choosePace(clock, { spec, places, beganAt, deadline, isClosed, takesTurns });
    this.probeTimeoutMs = pace.timeoutMs;
    if (isClosed()) return;
    recorder.phase("warm-up");
    if (clock.isReal) this.#lag = startLagMeter(clock.now, (lagUs) => recorder.lag(lagUs));
    if (this.#spaces.length === 0) this.#spaces = spaces.map((space) => this.#withScripts(space));
    for (const space of this.#spaces) await this.#setUp(space, readyMs);
    if (isClosed()) return;
    this.lastAckAt = clock.now();
    if (spec.kind !== "none")
      this.#probing = this.#places.map((place) => this.#startProbe(place, pace));
    this.#idle = dealt(spec.idleClients ?? 0, this.#places).map((place, index) =>
      startIdleClient(`idle${index}`, this.#systemSeat(place)),
    );
    this.#loops = [
      ...this.#probing.flatMap(({ probe, cleaner }) => [probe, ...(cleaner ? [cleaner] : [])]),
      ...this.#spaces.flatMap((space) => this.#startClients(space)),
    ];
  }

  async phase(name: "calm" | "fault"): Promise<void> {
    this.isWarmingUp = false;
    this.#isFaultWindow = name === "fault";
    for (const { cleaner } of this.#probing) cleaner?.measuring(this.#isFaultWindow);
    for (const { probe } of this.#probing) probe.phase(name);
    for (const { requests } of this.#spaces) requests?.phase(name);
    this.#options.recorder.phase(name);
  }

  inFlightWrites(): number {
    return this.#options.recorder.inFlightWrites();
  }

  probeReplies(): number {
    const counts = this.#probing.map(({ probe }) => probe.replies());
    return counts.length === 0 ? 0 : Math.min(...counts);
  }

  probeStatus(): ProbeStatus | null {
    return worstStatus(this.#probing.map(({ probe }) => probe.status()));
  }

  slowDown(): void {
    for (const { probe } of this.#probing)
      probe.setPeriod(slowerPeriodUs(probe.status().periodUs, this.#options.spec.warmsEmulator));
  }

  crowd(isOn: boolean): void {
    for (const { probe } of this.#probing) probe.crowd(isOn);
  }

  lone(command: LoneCommand): void {
    const count = command === "write" ? 1 : this.#probing.length;
    for (const { probe } of this.#probing.slice(0, count)) probe.lone(command);
  }

  /**
   * Reads beside the load, and returns how many reads succeeded by the deadline. Their role is
   * `load`: a `readback` would let the durability check pass a write that was lost afterwards.
   */
  async readNow(reads: readonly KeyRead[], deadline: Micros): Promise<number> {
    const { clock } = this.#options;
    const [place] = this.#places;
    if (place === undefined || reads.length === 0 || this.#isClosed) return 0;
    const seat = this.#systemSeat(place, { isReadBack: true });
    const bulk = new Bulk(clock, [seat], place.target.pace);
    this.#bulks.push(bulk);
    let count = 0;
    const served = (): void => {
      count += 1;
    };
    const next = inOrder(reads.map((read) => ({ ...read, value: null, role: "load" })));
    bulk.start({ next, isRetried: true, served });
    await clock.until(() => bulk.isDone, deadline);
    bulk.close();
    return count;
  }

  /** Stops the load and waits for the operations in flight. */
  async stopLoops(deadline: Micros): Promise<void> {
    const { clock, recorder } = this.#options;
    for (const loop of this.#loops) loop.stop();
    for (const { requests } of this.#spaces) await requests?.finishRetries(deadline);
    await clock.until(() => recorder.inFlight() === 0, deadline);
  }

  /**
   * Stops the load and reads back. Each reply extends the deadline, since a longer run has more
   * keys to read.
   */
  async finish(
    due: Micros,
    onProgress?: (line: string) => void,
    lastFaultAt?: Micros,
  ): Promise<void> {
    const { clock, recorder, spec, replicas } = this.#options;
    const isClosed = (): boolean => this.#isClosed;
    const deadline = due + 2_000 * Math.max(0, (spec.timeoutMs ?? 0) - TIMEOUT_MS);
    const patienceUs = deadline - clock.now();
    await this.stopLoops(deadline);
    if (isClosed()) return;
    for (const loop of this.#loops) loop.close();
    recorder.phase("final-reads");
    let renewed = deadline;
    const read = async (keys?: ReadonlySet<string>): Promise<void> => {
      if (isClosed()) return;
      if (replicas !== undefined) renewed = clock.now() + patienceUs;
      const readings = this.#spaces.flatMap((space) => this.#readingsOf(space, keys));
      this.#bulks.push(...readings.map(({ bulk }) => bulk));
      const by = { deadline: renewed, patienceUs, isClosed };
      renewed = await readBack(clock, readings, by, onProgress);
    };
    for (const { requests, places } of this.#spaces)
      await requests?.readBack(places[0].recorder.slot(), onProgress, lastFaultAt);
    await this.#spaces[0]?.requests?.checkSlots(onProgress);
    if (traitsOf(spec.workload).data !== "ids")
      await (replicas ? readFromReplicas(clock, replicas, { read, isClosed }) : read());
    await endIdleClients(clock, this.#idle.splice(0), renewed, isClosed);
    this.close();
  }

  /** Ends the history, without reading back. Idempotent. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const loop of this.#loops) loop.stop();
    for (const part of [...this.#loops, ...this.#bulks, ...this.#idle]) part.close();
    for (const { requests } of this.#spaces) requests?.close();
    this.#lag?.stop();
    this.#options.recorder.phase("end");
  }

  /** Connects with the system's client. */
  #systemSeat({ recorder, target }: ClientPlace<Endpoint>, hint: DialOptions = {}): Seat {
    const { timeoutMs } = this.#options.spec;
    return { recorder, dial: (events) => target.dial({ ...events, timeoutMs, ...hint }) };
  }

  /** Connects for the workload's operations. */
  #workloadSeat({ recorder, target }: ClientPlace<Endpoint>, hint: DialOptions = {}): Seat {
    const { timeoutMs } = this.#options.spec;
    return {
      recorder,
      dial: (events) => dialFor(this.#owner, target, { ...events, ...hint, timeoutMs }),
    };
  }

  #withRequests(space: KeySpace<Endpoint>): Space {
    const { spec, clock, earlierSetup } = this.#options;
    const [place] = space.places;
    const setting = { ...spec, ...place, clock, earlierSetup };
    return { ...space, scripts: null, requests: traitsOf(spec.workload).requests?.open(setting) };
  }

  #withScripts(space: KeySpace<Endpoint>): Space {
    const { seed, thinkMs, valueBytes = VALUE_BYTES } = this.#options.spec;
    const { members, keysMax, places } = space;
    const { options } = this.#owner;
    const [{ prefix, target }] = places;
    if (members.length === 0) return { ...space, scripts: null };
    const { operations } = target;
    const scripts = new Scripts({
      ...this.#owner,
      context: { options, operations, seed, clients: members.length, valueBytes, keysMax, prefix },
      thinkMs,
      isFaultWindow: () => this.#isFaultWindow,
    });
    return { ...space, scripts };
  }

  async #setUp({ scripts, places: [place] }: Space, withinMs: number): Promise<void> {
    const { clock, spec } = this.#options;
    const steps = scripts?.setUp() ?? [];
    if (steps.length === 0) return;
    const pace = { ...place.target.pace, connections: 1, window: 1 };
    const bulk = new Bulk(clock, [this.#workloadSeat(place)], pace);
    this.#bulks.push(bulk);
    bulk.start({ next: inOrder(steps), isRetried: true });
    const isDone = await clock.until(() => bulk.isDone, clock.now() + withinMs * 1_000);
    const why = bulk.lastError ?? "no connection or no reply";
    bulk.close();
    if (isDone) return;
    throw new HarnessError("BAD_SCENARIO", `the set-up of ${spec.workload} failed: ${why}`, {
      hint: "The history lists each attempt.",
    });
  }

  #requestsAt(place: ClientPlace<Endpoint>): RequestLoad | undefined {
    return this.#spaces.find(({ places }) => places.includes(place))?.requests;
  }

  #probedAt(place: ClientPlace<Endpoint>): ClientPlace<Endpoint> {
    return { ...place, target: this.#requestsAt(place)?.endpoint(place.target) ?? place.target };
  }

  #startProbe(place: ClientPlace<Endpoint>, planned: ProbePace): Probing {
    const { spec, clock, liveMax = LIVE_MAX } = this.#options;
    const { firstProbeKey = 0, workload } = spec;
    const requests = this.#requestsAt(place);
    const { target } = this.#probedAt(place);
    const { operations, pace } = target;
    const { timeoutMs, ...timetable } = oneAtATime(planned, requests?.turnMs, this.#places.length);
    const vms = new Set(this.#places.map(({ vm }) => vm)).size;
    const seat = this.#systemSeat({ ...place, target }, { timeoutMs });
    const timeoutUs = 1_000 * (timeoutMs ?? TIMEOUT_MS);
    const probe = startProbe(clock, {
      seat,
      connections: pace.connections,
      ...timetable,
      burst: spec.burst,
      crowdTimeoutUs: operations.includes("write") || requests ? timeoutUs : undefined,
      backlog: traitsOf(workload).replacesProbe ? new Backlog(timeoutUs, clock.now()) : undefined,
      choose: (slot) =>
        requests?.choose() ??
        (operations.includes("write") ? probeWrite(place.prefix, firstProbeKey + slot) : PING),
      aimedAt: (choice) => requests?.aimedAt(choice),
      late: (lateUs) => this.#lag?.observe(lateUs),
      ended: (ending) => {
        if (ending.kind === "ok") this.lastAckAt = clock.now();
        cleaner?.clean(ending);
      },
    });
    const own = Math.ceil((liveMax * vms) / this.#places.length);
    const cleaner = operations.includes("delete")
      ? new ProbeCleaner(clock, { seat, pace, live: probe.live, liveMax: own })
      : null;
    return { place, probe, cleaner };
  }

  #startClients({ scripts, members }: Space): readonly Loop[] {
    const { clock, spec } = this.#options;
    if (scripts === null) return [];
    const seats = members.map((place, index) => this.#workloadSeat(place, { client: index }));
    if (spec.rate === undefined)
      return seats.map((seat, index) => startClosedLoop(clock, seat, scripts.client(index)));
    const all = this.#spaces.reduce((sum, space) => sum + space.members.length, 0);
    const periodUs = (1_000_000 * all) / (spec.rate * members.length);
    return [startOpenLoop(clock, { seats, periodUs, script: (index) => scripts.client(index) })];
  }

  /** @param keys only these. Default: all */
  #readingsOf({ scripts, places }: Space, keys?: ReadonlySet<string>): readonly Reading[] {
    const own = scripts?.finalReads() ?? [];
    const probed = this.#probing
      .filter(({ place }) => places.includes(place))
      .flatMap(({ probe }) => probe.live.items())
      .map((key): Choice => ({ f: "read", key, value: null, role: "readback" }));
    const reading = (seats: readonly Seat[], all: readonly Choice[]): readonly Reading[] => {
      const choices = all.filter(({ key }) => keys?.has(key) ?? true);
      if (choices.length === 0) return [];
      const bulk = new Bulk(this.#options.clock, seats, places[0].target.pace);
      return [{ bulk, choices, recorder: places[0].recorder }];
    };
    const systemSeats = places.map((place) => this.#systemSeat(place, { isReadBack: true }));
    if (!hasOwnOperations(this.#owner.definition)) return reading(systemSeats, [...own, ...probed]);
    const ownSeats = places.map((place) => this.#workloadSeat(place, { isReadBack: true }));
    return [...reading(ownSeats, own), ...reading(systemSeats, probed)];
  }
}
