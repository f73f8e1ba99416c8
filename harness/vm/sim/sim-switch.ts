/**
 * A simulated switch, the process that owns the VM's address and forwards clients to the active
 * host. It runs the real switch's logic between simulated links and clients. A cluster attaches its
 * hosts' links with `attach`, and the trunk (the link to the other site's switch) with
 * `attachTrunk`. Clients call `connect`.
 */

import type { VmId } from "../../../node/core/identity.ts";
import { unreachable } from "../../../node/core/invariant.ts";
import type { SessionId } from "../../../node/core/machine/entry.ts";
import type { SwitchEffect, SwitchEvent } from "../../../node/core/switch/contract.ts";
import type { FromSwitch, ToSwitch, TrunkFrame } from "../../../node/core/switch/frames.ts";
import { type SiteNumber, sessionOf } from "../../../node/core/switch/home.ts";
import { SwitchState } from "../../../node/core/switch/state.ts";
import { stepSwitch } from "../../../node/core/switch/switch.ts";
import { encodeFromSwitch, parseFromSwitch } from "../../../node/wire/switch.ts";
import { encodeTrunk, parseTrunk } from "../../../node/wire/trunk.ts";
import type { Side } from "../../bed/sim/connection.ts";
import type { Draws } from "../../bed/sim/draws.ts";
import { createLane, type Item, type Lane, type Parcel } from "../../bed/sim/lane.ts";
import type { LinkEnd, SimLink } from "../../bed/sim/link.ts";
import { logNote } from "../../bed/sim/run-log.ts";
import { drawsOf, parcelOf, parcelsOf, type SimProcess, type World } from "../../bed/sim/world.ts";
import type { Micros } from "../../record/types.ts";

export interface ClientSocketEvents {
  opened(): void;
  data(bytes: Uint8Array): void;
  /** Refused, reset, or ended by the other side. */
  closed(error: string): void;
}

export interface ClientSocket {
  write(bytes: Uint8Array): void;
  /** Closes the socket without further callbacks. */
  destroy(): void;
}

export type TrunkLink = SimLink<TrunkFrame, TrunkFrame>;

/** Events within this time count as one turn of the switch's event loop. */
const TURN_US = 20;
/** The same as in a real switch. */
const TICK_US = 20_000;
/** The one-way delay between a client and its switch. */
const CLIENT_US = { min: 15, max: 80 } as const;
const CODEC = { encode: encodeFromSwitch, parse: parseFromSwitch };

interface Client {
  readonly vm: VmId;
  readonly session: SessionId;
  readonly toClient: Lane<Uint8Array>;
  readonly events: ClientSocketEvents;
  /** The client's socket is closed, and gets no more callbacks. */
  isClosed: boolean;
  /** Bytes that wait while the switch has paused this client; null if it is reading. */
  paused: Uint8Array[] | null;
}

export interface SimSwitchOptions {
  readonly name: string;
  readonly site: SiteNumber;
  /** Default: the world's VM. */
  readonly vms?: readonly VmId[];
  /** Called when the switch starts to accept and dial connections. */
  readonly ready: () => void;
}

type WithoutNow<Event> = Event extends unknown ? Omit<Event, "nowUs"> : never;

export class SimSwitch implements SimProcess {
  readonly name: string;
  readonly source: string;
  readonly #world: World;
  readonly #options: SimSwitchOptions;
  readonly #draws: Draws;
  readonly #links = new Map<number, SimLink<ToSwitch, FromSwitch>>();
  readonly #clients = new Map<SessionId, Client>();
  #state: SwitchState;
  /** Sends over the trunk. */
  #sendOnTrunk: (conn: number, frame: TrunkFrame) => void = () => undefined;
  /** Session numbers are unique across restarts. */
  #sessions = 0;
  #isAlive = true;
  /** The incarnation, from 0. Timers of older ones are ignored. */
  #incarnation = 0;

  constructor(world: World, options: SimSwitchOptions) {
    this.name = options.name;
    this.source = `switch ${options.name}`;
    this.#world = world;
    this.#options = options;
    this.#draws = drawsOf(world, this.source);
    this.#state = this.#newState();
  }

  isAlive(): boolean {
    return this.#isAlive;
  }

  start(): void {
    if (!this.#isAlive) this.#state = this.#newState();
    this.#isAlive = true;
    this.#after(this.#draws.below(TICK_US), () => this.#tick());
    this.#options.ready();
  }

  kill(): void {
    if (!this.#isAlive) return;
    for (const session of [...this.#clients.keys()]) this.#endClient(session);
    this.#isAlive = false;
    this.#incarnation += 1;
    this.#links.clear();
  }

  quiesce(): void {
    this.#dispatch({ kind: "report" });
  }

  attach(host: string, link: SimLink<ToSwitch, FromSwitch>): LinkEnd<ToSwitch> {
    return {
      isAlive: () => this.#isAlive,
      up: (conn) => {
        this.#links.set(conn, link);
        this.#dispatch({ kind: "host-up", conn, host });
      },
      down: (conn) => {
        this.#links.delete(conn);
        this.#dispatch({ kind: "host-down", conn });
      },
      frame: (conn, frame) => this.#dispatch({ kind: "host-frame", conn, frame }),
    };
  }

  /** @param side which end of the trunk this switch is */
  attachTrunk(side: Side, link: TrunkLink): LinkEnd<TrunkFrame> {
    this.#sendOnTrunk = (conn, frame) => {
      for (const parcel of parcelsOf(this.#world, frame, encodeTrunk, parseTrunk)) {
        if (side === "dialler") link.sendForward(conn, parcel);
        else link.sendBackward(conn, parcel);
      }
    };
    return {
      isAlive: () => this.#isAlive,
      up: (conn) => this.#dispatch({ kind: "trunk-up", conn }),
      down: (conn) => this.#dispatch({ kind: "trunk-down", conn }),
      frame: (conn, frame) => this.#dispatch({ kind: "trunk-frame", conn, frame }),
    };
  }

  connect(vm: VmId, events: ClientSocketEvents): ClientSocket {
    this.#sessions += 1;
    const { processingMs } = this.#world;
    const fixedUs = processingMs === undefined ? null : Math.round((1_000 * processingMs) / 2);
    const lane = (arrive: (item: Item<Uint8Array>) => void): Lane<Uint8Array> =>
      createLane({
        clock: this.#world.clock,
        draws: this.#draws,
        delay: () => fixedUs ?? this.#draws.between(CLIENT_US.min, CLIENT_US.max),
        sending: () => 0,
        stopped: () => undefined,
        arrive,
      });
    const client: Client = {
      vm,
      session: sessionOf(this.#options.site, this.#sessions),
      events,
      isClosed: false,
      paused: null,
      toClient: lane((item) => deliverToClient(client, item)),
    };
    const toSwitch = lane((item) => this.#arrive(client, item));
    if (this.#isAlive) toSwitch.send({ kind: "greeting" });
    else client.toClient.send({ kind: "close" });
    return {
      write: (bytes) => toSwitch.send({ kind: "frame", parcel: parcelOfClient(bytes) }),
      destroy() {
        if (client.isClosed) return;
        client.isClosed = true;
        toSwitch.send({ kind: "close" });
      },
    };
  }

  #dispatch(event: WithoutNow<SwitchEvent>): void {
    if (!this.#isAlive) return;
    // Stamped in place, because copying the event would cost more than many steps do.
    const timed = event as SwitchEvent & { nowUs: Micros };
    timed.nowUs = this.#world.clock.now();
    try {
      for (const effect of stepSwitch(this.#state, timed)) this.#perform(effect);
    } catch (error: unknown) {
      this.#world.threw(this.name, error);
    }
  }

  #perform(effect: SwitchEffect): void {
    const { log } = this.#world;
    switch (effect.kind) {
      case "send-host": {
        const { conn, frame } = effect;
        this.#links.get(conn)?.sendBackward(conn, parcelOf(this.#world, frame, CODEC));
        return;
      }
      case "send-trunk":
        this.#sendOnTrunk(effect.conn, effect.frame);
        return;
      case "write-client": {
        const { session, bytes, upTo } = effect;
        this.#clients.get(session)?.toClient.send({ kind: "frame", parcel: parcelOfClient(bytes) });
        this.#after(0, () => this.#dispatch({ kind: "client-drained", session, upTo }));
        return;
      }
      case "end-client":
      case "reset-client":
        this.#endClient(effect.session);
        return;
      case "pause-client": {
        const client = this.#clients.get(effect.session);
        if (client !== undefined) client.paused ??= [];
        return;
      }
      case "resume-client":
        this.#resume(effect.session);
        return;
      case "want-turn":
        this.#after(TURN_US, () => this.#dispatch({ kind: "turn" }));
        return;
      case "note":
        logNote(log, this.source, effect.note);
        return;
      case "mark":
        log.mark(effect.mark);
        return;
      default:
        unreachable(effect);
    }
  }

  #endClient(session: SessionId): void {
    this.#clients.get(session)?.toClient.send({ kind: "close" });
    this.#clients.delete(session);
  }

  #resume(session: SessionId): void {
    const client = this.#clients.get(session);
    const unread = client?.paused ?? [];
    if (client !== undefined) client.paused = null;
    for (const bytes of unread) this.#dispatch({ kind: "client-data", session, bytes });
  }

  #arrive(client: Client, item: Item<Uint8Array>): void {
    const { session } = client;
    if (!this.#isAlive) return;
    if (item.kind === "greeting") {
      this.#clients.set(session, client);
      this.#dispatch({ kind: "client-accepted", vm: client.vm, session });
      if (this.#clients.has(session)) client.toClient.send({ kind: "greeting" });
      return;
    }
    if (!this.#clients.has(session)) return;
    if (item.kind === "close") {
      this.#clients.delete(session);
      this.#dispatch({ kind: "client-gone", session });
      return;
    }
    const bytes = item.parcel.open() ?? NO_BYTES;
    if (client.paused !== null) client.paused.push(bytes);
    else this.#dispatch({ kind: "client-data", session, bytes });
  }

  #tick(): void {
    this.#dispatch({ kind: "tick" });
    this.#after(TICK_US, () => this.#tick());
  }

  /** Sets a timer that dies with this incarnation of the switch. */
  #after(delayUs: Micros, act: () => void): void {
    const incarnation = this.#incarnation;
    this.#world.clock.after(delayUs, () => {
      if (incarnation === this.#incarnation) act();
    });
  }

  #newState(): SwitchState {
    const startedAtUs = this.#world.clock.now() + 1;
    const { site, vms = [this.#world.vm] } = this.#options;
    return new SwitchState({ site, vms, startedAtUs });
  }
}

function deliverToClient(client: Client, item: Item<Uint8Array>): void {
  if (client.isClosed) return;
  if (item.kind === "greeting") client.events.opened();
  else if (item.kind === "frame") client.events.data(item.parcel.open() ?? NO_BYTES);
  else {
    client.isClosed = true;
    client.events.closed("ECONNRESET");
  }
}

const NO_BYTES = new Uint8Array(0);

function parcelOfClient(bytes: Uint8Array): Parcel<Uint8Array> {
  return { open: () => bytes, size: () => bytes.length };
}
