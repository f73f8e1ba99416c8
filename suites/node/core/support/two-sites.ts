/**
 * Adds two real network switches to the scripted world (world.ts), with a rate-limited link between
 * them (the trunk). A test starts with `twoSites`. Site 1 has no link to the hosts, so its clients
 * go through s1, the trunk and s2 to `a`. Times are virtual milliseconds.
 */

import type { Entry, SessionId } from "../../../../node/core/machine/entry.ts";
import type { HostCore } from "../../../../node/core/pair/host/host.ts";
import type { SwitchEffect, SwitchEvent } from "../../../../node/core/switch/contract.ts";
import type { FromSwitch, ToSwitch, TrunkFrame } from "../../../../node/core/switch/frames.ts";
import { SwitchState } from "../../../../node/core/switch/state.ts";
import { stepSwitch } from "../../../../node/core/switch/switch.ts";
import { createNic } from "../../../../node/machine/nic.ts";
import { createOutbox } from "../../../../node/machine/outbox.ts";
import { openLinks, startHost } from "./world.ts";
import { deliver } from "./world-effects.ts";
import { after, at, createWorld, HOSTS, runTo, type World } from "./world-state.ts";

type Event = SwitchEvent extends infer Timed
  ? Timed extends SwitchEvent
    ? Omit<Timed, "nowUs">
    : never
  : never;
const SITES = ["s2", "s1"] as const;
type Site = (typeof SITES)[number];

/** The size in bytes at which a host splits its output into frames. */
const PIECE = 65_536;
const LATENCY = 2;
const LAN = 911;
/** The overhead of a frame, and of each position in it. */
const HEAD_BYTES = 100;
const POSITION_BYTES = 80;

export interface TwoSites {
  readonly world: World;
  /** Bytes that each client has received. */
  readonly received: ReadonlyMap<SessionId, number>;
  readonly reset: readonly SessionId[];
  /** Bytes that the trunk has carried, both ways. */
  readonly sent: { readonly trunk: number };
  accept(session: SessionId): void;
  /** Requests a reply of the given size. */
  request(session: SessionId, bytes: number): void;
  cutTrunk(): void;
  healTrunk(): void;
}

/** @param trunkRate the trunk's bytes per millisecond; `lanRate` is that of `a`'s link */
export function twoSites(trunkRate: number, lanRate = trunkRate): TwoSites {
  const world = createWorld();
  for (const host of HOSTS) startHost(world, host);
  at(world, 5, () => openLinks(world));
  runTo(world, 400);
  const host = world.hosts.a;
  const wires = createWires(world, { trunk: trunkRate, lan: lanRate });
  const pair = switchPair(wires, (frame) => {
    deliver(world, host, { kind: "switch-frame", switch: "s2", conn: LAN, frame });
  });
  host.core = withGuest(host.core, (frame) => {
    for (const piece of piecesOf(frame)) {
      wires.carry("lan", "from a", piece, () =>
        pair.step("s2", { kind: "host-frame", conn: LAN, frame: piece }),
      );
    }
  });
  pair.step("s2", { kind: "host-up", conn: LAN, host: "a" });
  deliver(world, host, { kind: "switch-up", switch: "s2", conn: LAN });
  const tick = (): void => {
    for (const site of SITES) pair.step(site, { kind: "tick" });
    after(world, 20, tick);
  };
  tick();
  pair.healTrunk();
  runTo(world, 500);
  return {
    ...pair,
    world,
    accept: (session) => pair.step("s1", { kind: "client-accepted", vm: "vm1", session }),
    request: (session, bytes) =>
      pair.step("s1", { kind: "client-data", session, bytes: Buffer.from(String(bytes)) }),
  };
}

interface Wires {
  readonly world: World;
  /** Sends frames one at a time, separately for each direction. */
  carry(link: "trunk" | "lan", direction: string, frame: AnyFrame, arrive: () => void): void;
  /** Drops the queued frames. */
  clear(direction: string): void;
}

function createWires(world: World, rates: Readonly<Record<"trunk" | "lan", number>>): Wires {
  const busyUntil = new Map<string, number>();
  return {
    world,
    carry(link, direction, frame, arrive) {
      const from = Math.max(busyUntil.get(direction) ?? 0, world.now);
      const until = from + sizeOf(frame) / rates[link];
      busyUntil.set(direction, until);
      at(world, until + LATENCY, arrive);
    },
    clear: (direction) => busyUntil.delete(direction),
  };
}

interface SwitchPair
  extends Pick<TwoSites, "received" | "reset" | "sent" | "cutTrunk" | "healTrunk"> {
  step(site: Site, event: Event): void;
}

function switchPair(wires: Wires, toHost: (frame: FromSwitch) => void): SwitchPair {
  const { world } = wires;
  const started = { vms: ["vm1"], startedAtUs: 400_000, firstRoute: 1_000_000 };
  const switches = {
    s1: new SwitchState({ ...started, site: 1 }),
    s2: new SwitchState({ ...started, site: 2 }),
  };
  const received = new Map<SessionId, number>();
  const reset: SessionId[] = [];
  const sent = { trunk: 0 };
  let trunk = 0;
  let isCut = true;

  const step = (site: Site, event: Event): void => {
    const timed = { nowUs: world.now * 1_000, ...event } as SwitchEvent;
    for (const effect of stepSwitch(switches[site], timed)) perform(site, effect);
  };
  function perform(site: Site, effect: SwitchEffect): void {
    if (effect.kind === "send-trunk") {
      const { conn, frame } = effect;
      sent.trunk += sizeOf(frame);
      wires.carry("trunk", site, frame, () => {
        if (conn !== trunk || isCut) return;
        step(site === "s1" ? "s2" : "s1", { kind: "trunk-frame", conn, frame });
      });
    } else if (effect.kind === "send-host") {
      wires.carry("lan", "to a", effect.frame, () => toHost(effect.frame));
    } else if (effect.kind === "want-turn") {
      after(world, 0, () => step(site, { kind: "turn" }));
    } else if (effect.kind === "reset-client") reset.push(effect.session);
    else if (effect.kind === "write-client") {
      const { session, upTo, bytes } = effect;
      received.set(session, (received.get(session) ?? 0) + bytes.length);
      after(world, 0, () => step(site, { kind: "client-drained", session, upTo }));
    }
  }
  return {
    ...{ received, reset, sent, step },
    cutTrunk() {
      isCut = true;
      for (const site of SITES) step(site, { kind: "trunk-down", conn: trunk });
    },
    healTrunk() {
      trunk += 1;
      isCut = false;
      for (const site of SITES) wires.clear(site);
      for (const site of SITES) step(site, { kind: "trunk-up", conn: trunk });
    },
  };
}

type AnyFrame = TrunkFrame | ToSwitch | FromSwitch;

function sizeOf(frame: AnyFrame): number {
  const inner = frame.kind === "from" || frame.kind === "to" ? frame.frame : frame;
  const bytes = "bytes" in inner ? inner.bytes.length : 0;
  return HEAD_BYTES + bytes + ("sessions" in inner ? POSITION_BYTES * inner.sessions.length : 0);
}

function piecesOf(frame: ToSwitch): readonly ToSwitch[] {
  if (frame.kind !== "data" || frame.what !== "data") return [frame];
  const count = Math.ceil(frame.bytes.length / PIECE);
  return Array.from({ length: count }, (_, index) => {
    const from = index * PIECE;
    const bytes = frame.bytes.subarray(from, from + PIECE);
    return { ...frame, position: frame.position + from, bytes };
  });
}

/** A guest that replies to a number with that many bytes. */
function withGuest(core: HostCore, toSwitch: (frame: ToSwitch) => void): HostCore {
  const outbox = createOutbox();
  const nic = createNic(outbox, { sessions: [], dropped: [] });
  const take = (entry: Entry): void => {
    const stamp = { cause: entry.i, barrier: 0 };
    if (entry.kind === "sent-through") nic.sentThrough(entry.session, entry.position);
    if (entry.kind === "session" && entry.what === "open") nic.open(entry.session, stamp);
    if (entry.kind !== "input") return;
    for (const segment of entry.segments) {
      const text = Buffer.from(nic.receive(segment)).toString();
      if (text !== "") nic.send(segment.session, new Uint8Array(Number(text)), stamp);
    }
  };
  return {
    peek: () => core.peek(),
    step(event) {
      const isResult = event.kind === "machine-result";
      const effects = core.step(
        isResult ? { ...event, result: { ...event.result, ...outbox.take() } } : event,
      );
      for (const effect of effects) {
        if (effect.kind === "machine-run") effect.entries.forEach(take);
        if (effect.kind === "send-switch" && effect.switch === "s2") toSwitch(effect.frame);
      }
      return effects;
    },
  };
}
