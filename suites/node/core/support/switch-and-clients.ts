/**
 * Adds a real network switch to the scripted world (world.ts), and a real virtual NIC to each
 * host's machine (its instance of the VM). A test starts with `servingPair`, and uses the returned
 * `Lan` to act as clients and to break the hosts' links to the switch.
 *
 * A session is one client connection, and a route is a number by which a host drops a switch's
 * outdated frames. Times are virtual milliseconds.
 */

import type { Entry, SessionId } from "../../../../node/core/machine/entry.ts";
import type { HostCore } from "../../../../node/core/pair/host/host.ts";
import type { SwitchEffect, SwitchEvent } from "../../../../node/core/switch/contract.ts";
import type { FromSwitch, ToSwitch } from "../../../../node/core/switch/frames.ts";
import { sessionOf } from "../../../../node/core/switch/home.ts";
import { SwitchState } from "../../../../node/core/switch/state.ts";
import { stepSwitch } from "../../../../node/core/switch/switch.ts";
import { createNic, type Nic, untaken } from "../../../../node/machine/nic.ts";
import { createOutbox } from "../../../../node/machine/outbox.ts";
import { openLinks, startHost } from "./world.ts";
import { deliver } from "./world-effects.ts";
import { after, at, createWorld, HOSTS, type Host, runTo, type World } from "./world-state.ts";

export const CLIENT_6 = sessionOf(1, 6);
export const CLIENT_7 = sessionOf(1, 7);
export const FIRST_ROUTE = 1_000_000;
/** The guest answers this with a MiB, and resets the client. */
export const OVERSIZED_REQUEST = "GET all";
/** The guest answers this with a byte every 50 ms, for ever. */
export const STREAM = "STREAM";
const STREAM_EVERY_US = 50_000;
const LAN_MS = 0.3;
const SEEN_LATE_MS = 5;

type Event = SwitchEvent extends infer It
  ? It extends SwitchEvent
    ? Omit<It, "nowUs">
    : never
  : never;

export interface Lan {
  /** The requests that the VM has executed on each host. */
  readonly executed: Readonly<Record<Host, string[]>>;
  /** The frames that the hosts have sent to the switch. */
  readonly hostFrames: ToSwitch[];
  /** Clients that the switch has reset. */
  readonly reset: SessionId[];
  /** The sessions that a host's machine knows. */
  sessionsOn(name: Host): readonly SessionId[];
  switchEvent(event: Event): void;
  /** Sends bytes from a client. */
  clientSends(session: SessionId, text: string): void;
  /** Delivers a frame to a host, as if from its switch. */
  sendToHost(name: Host, frame: FromSwitch): void;
  /** Breaks the link, and loses the frames in flight. */
  breakLink(name: Host): void;
  dial(name: Host): void;
  /** The same, but the switch sees the old connection close only later. */
  redial(name: Host): void;
  /** Holds the switch's frames to the host until the returned function is called. */
  jam(name: Host): () => void;
  /** Restarts the switch. */
  restart(firstRoute: number): void;
  /** From the matching frame on, the host's frames are lost until its link is redialled. */
  brokenFrom: ((frame: ToSwitch) => boolean) | null;
  /** Clients that read nothing. */
  readonly stuck: Set<SessionId>;
  /** The switch's clock. */
  tickEvery(span: number): void;
  /** Sessions that the switch keeps. */
  switchSessions(): readonly SessionId[];
  /** The bytes written to the client's socket. */
  readonly received: Map<SessionId, string>;
}

/** Starts a pair in which `a` runs the VM. The hosts in `dialled` connect to the switch at 400. */
export function servingPair(
  dialled: readonly Host[] = ["a"],
  world: World = createWorld(),
): { readonly world: World; readonly lan: Lan } {
  for (const host of HOSTS) startHost(world, host);
  const lan = lanOf(world);
  at(world, 5, () => openLinks(world));
  runTo(world, 400);
  for (const host of dialled) lan.dial(host);
  runTo(world, 402);
  return { world, lan };
}

/**
 * Opens and resets many clients of the other site at `a`, which remembers the last 1,024 closed
 * sessions.
 * @param every the world advances by 5 ms after this many; with 0, all arrive at once
 */
export function churnClients(world: World, others: number, every = 0): void {
  const host = world.hosts.a;
  const { vmBoot } = host.core.peek();
  if (vmBoot === null) throw new Error("host a runs the VM");
  const of = { vm: "vm1", vmBoot, route: 1 } as const;
  const clientSends = (frame: FromSwitch): void =>
    deliver(world, host, { kind: "switch-frame", switch: "s1", conn: host.switchConn, frame });
  clientSends({ kind: "positions", ...of, term: 1, home: 2, sessions: [] });
  for (let index = 1; index <= others; index += 1) {
    const empty = { session: sessionOf(2, index), position: 0, bytes: new Uint8Array(0) };
    for (const what of ["open", "reset"] as const)
      clientSends({ kind: "client", ...of, ...empty, what });
    if (every > 0 && index % every === 0) runTo(world, world.now + 5);
  }
}

type Clients = Pick<Lan, "reset" | "received" | "stuck"> & {
  /** Returns the event that the client's socket reports back, or null. */
  take(effect: SwitchEffect): Event | null;
};

function createClients(): Clients {
  const reset: SessionId[] = [];
  const received = new Map<SessionId, string>();
  const stuck = new Set<SessionId>();
  return {
    ...{ reset, received, stuck },
    take(effect) {
      if (effect.kind === "reset-client") reset.push(effect.session);
      if (effect.kind === "write-client") {
        const text = Buffer.from(effect.bytes).toString("latin1").slice(0, 100);
        received.set(effect.session, (received.get(effect.session) ?? "") + text);
      }
      if (effect.kind !== "write-client" && effect.kind !== "end-client") return null;
      const { session, upTo } = effect;
      return stuck.has(session) ? null : { kind: "client-drained", session, upTo };
    },
  };
}

type Links = Pick<Lan, "breakLink" | "dial" | "redial"> & {
  /** The latest connection of each host's link, open or closed. */
  readonly conns: Record<Host, number>;
  readonly up: Set<number>;
};

function linksOf(world: World, switchEvent: (event: Event) => void): Links {
  const conns: Record<Host, number> = { a: 901, b: 902 };
  const up = new Set<number>();
  const connect = (name: Host): void => {
    conns[name] += 10;
    up.add(conns[name]);
    switchEvent({ kind: "host-up", conn: conns[name], host: name });
    deliver(world, world.hosts[name], { kind: "switch-up", switch: "s2", conn: conns[name] });
  };
  return {
    ...{ conns, up },
    breakLink(name) {
      up.delete(conns[name]);
      deliver(world, world.hosts[name], { kind: "switch-down", switch: "s2", conn: conns[name] });
    },
    dial(name) {
      switchEvent({ kind: "host-down", conn: conns[name] });
      connect(name);
    },
    redial(name) {
      const conn = conns[name];
      after(world, SEEN_LATE_MS, () => switchEvent({ kind: "host-down", conn }));
      connect(name);
    },
  };
}

function lanOf(world: World): Lan {
  const executed: Record<Host, string[]> = { a: [], b: [] };
  const hostFrames: ToSwitch[] = [];
  const clients = createClients();
  const links = linksOf(world, (event) => switchEvent(event));
  const { conns, up } = links;
  const mute = new Set<number>();
  const jammed = new Map<Host, FromSwitch[]>();
  const switchFrom = (firstRoute: number) =>
    new SwitchState({ site: 1, vms: ["vm1"], startedAtUs: FIRST_ROUTE, firstRoute });
  let state = switchFrom(FIRST_ROUTE);
  const toSwitch = (conn: number, frame: ToSwitch): void => {
    if (lan.brokenFrom?.(frame) === true) {
      mute.add(conn);
      lan.brokenFrom = null;
    }
    if (mute.has(conn)) return;
    hostFrames.push(frame);
    after(world, LAN_MS, () => {
      if (up.has(conn)) switchEvent({ kind: "host-frame", conn, frame });
    });
  };
  const sendToHost = (name: Host, frame: FromSwitch): void =>
    deliver(world, world.hosts[name], {
      ...{ kind: "switch-frame", switch: "s2", conn: conns[name], frame },
    });
  const switchEvent = (event: Event): void => {
    const effects = stepSwitch(state, { nowUs: world.now * 1_000, ...event } as SwitchEvent);
    for (const effect of effects) {
      if (effect.kind === "send-host") {
        const { conn, frame } = effect;
        const name = HOSTS.find((host) => conns[host] === conn);
        after(world, LAN_MS, () => {
          if (name === undefined || !up.has(conn)) return;
          const waiting = jammed.get(name);
          if (waiting === undefined) sendToHost(name, frame);
          else waiting.push(frame);
        });
      }
      if (effect.kind === "want-turn") after(world, 0, () => switchEvent({ kind: "turn" }));
      const drained = clients.take(effect);
      if (drained !== null) after(world, 0, () => switchEvent(drained));
    }
  };
  const guests = { a: guestOf(executed.a), b: guestOf(executed.b) };
  for (const name of HOSTS) {
    const host = world.hosts[name];
    host.core = withMachine(host.core, { guests, name, toSwitch });
  }
  const lan: Lan = {
    ...{ executed, hostFrames, switchEvent, sendToHost, brokenFrom: null, ...clients, ...links },
    tickEvery(span) {
      switchEvent({ kind: "tick" });
      after(world, span, () => this.tickEvery(span));
    },
    switchSessions: () => [...state.sessions.keys()],
    sessionsOn: (name) => guests[name].nic.copy().sessions.map(({ id }) => id),
    clientSends: (session, text) =>
      switchEvent({ kind: "client-data", session, bytes: Buffer.from(text) }),
    jam(name) {
      const waiting: FromSwitch[] = [];
      jammed.set(name, waiting);
      return () => {
        jammed.delete(name);
        for (const frame of waiting) sendToHost(name, frame);
      };
    },
    restart(firstRoute) {
      state = switchFrom(firstRoute);
    },
  };
  return lan;
}

interface Guest {
  nic: Nic;
  readonly outbox: ReturnType<typeof createOutbox>;
  /** When the machine was frozen last. */
  frozen: ReturnType<Nic["copy"]>;
  streamsTo: SessionId | null;
  /** Virtual time of the last entry. */
  time: number;
  take(entry: Entry): void;
}

/**
 * A guest that executes each request, replies, and closes after its client, like node/guests/kv.
 */
function guestOf(executed: string[]): Guest {
  const outbox = createOutbox();
  const nothing = { sessions: [], dropped: [] };
  const guest: Guest = {
    ...{
      outbox,
      nic: createNic(outbox, nothing),
      frozen: nothing,
      streamsTo: null,
      time: 0,
    },
    take(entry) {
      const { nic } = guest;
      const stamp = { cause: entry.i, barrier: 0 };
      guest.time = entry.t;
      if (entry.kind === "tick" && guest.streamsTo !== null)
        nic.send(guest.streamsTo, Buffer.from("."), stamp);
      if (entry.kind === "sent-through") nic.sentThrough(entry.session, entry.position);
      if (entry.kind === "input") {
        for (const segment of entry.segments) {
          const text = Buffer.from(nic.receive(segment)).toString();
          if (text === "") continue;
          executed.push(text);
          if (text === STREAM) guest.streamsTo = segment.session;
          const answer =
            text === OVERSIZED_REQUEST ? new Uint8Array(1024 * 1024) : Buffer.from("+OK");
          nic.send(segment.session, answer, stamp);
          if (text === OVERSIZED_REQUEST) nic.reset(segment.session, stamp);
          if (text === "QUIT") nic.close(segment.session, stamp);
        }
      }
      if (entry.kind !== "session") return;
      if (entry.what === "open") nic.open(entry.session, stamp);
      if (entry.what === "fin" && nic.receiveFin(entry.session)) nic.close(entry.session, stamp);
      if (entry.what === "reset") nic.receiveReset(entry.session);
    },
  };
  return guest;
}

function withMachine(
  core: HostCore,
  setup: {
    readonly guests: Readonly<Record<Host, Guest>>;
    readonly name: Host;
    readonly toSwitch: (conn: number, frame: ToSwitch) => void;
  },
): HostCore {
  const own = setup.guests[setup.name];
  const other = setup.guests[setup.name === "a" ? "b" : "a"];
  const withDevice = (event: Parameters<HostCore["step"]>[0]): typeof event => {
    if (event.kind === "machine-result")
      return {
        ...event,
        result: { ...event.result, ...own.outbox.take(), timerAt: timerOf(own) },
      };
    if (event.kind !== "machine-restored") return event;
    const { sessions } = own.nic.copy();
    const outputs = untaken(sessions, { cause: event.state.exec, barrier: event.state.flushes });
    const receives = sessions.map(({ id, nextReceive }) => ({
      session: id,
      position: nextReceive,
    }));
    return { ...event, state: { ...event.state, outputs, receives, timerAt: timerOf(own) } };
  };
  return {
    peek: () => core.peek(),
    step(event) {
      const effects = core.step(withDevice(event));
      for (const effect of effects) {
        if (effect.kind === "machine-run") for (const entry of effect.entries) own.take(entry);
        if (effect.kind === "machine-freeze") {
          own.frozen = own.nic.copy();
        }
        if (effect.kind === "machine-restore") {
          own.nic = createNic(own.outbox, other.frozen);
          own.streamsTo = other.streamsTo;
          own.time = other.time;
        }
        if (effect.kind === "send-switch" && effect.switch === "s2")
          setup.toSwitch(effect.conn, effect.frame);
      }
      return effects;
    },
  };
}

const timerOf = ({ streamsTo, time }: Guest): number | null =>
  streamsTo === null ? null : time + STREAM_EVERY_US;
