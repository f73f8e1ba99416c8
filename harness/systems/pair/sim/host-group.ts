/**
 * Several VMs on a simulated host. A `SimHost` models one VM on one host; a group makes them one
 * process that starts, pauses and dies as a whole. As on a real host, the VMs share connections to
 * quorum services and switches, and each has its own to the peer.
 */
import { invariant } from "../../../../node/core/invariant.ts";
import type { AnyLink, LinkEnd } from "../../../bed/sim/link.ts";
import { drawsOf, type SimProcess, type World } from "../../../bed/sim/world.ts";
import type { SimHost } from "./sim-host.ts";

export interface HostGroup
  extends SimProcess,
    Pick<SimHost, "attachService" | "attachSwitch" | "armKill" | "hold" | "end" | "is"> {}

/** @param members by VM */
export function groupHosts(members: ReadonlyMap<string, SimHost>): HostGroup {
  const all = [...members.values()];
  const first = firstOf(all);
  const each = forEachOf(all);
  return {
    name: first.name,
    source: first.source,
    // The simulator polls this after every step, so a single VM takes a fast path.
    isAlive: all.length === 1 ? () => first.isAlive() : () => all.every((host) => host.isAlive()),
    isQuiet: () => all.every((host) => host.isQuiet()),
    is: (as) => first.is(as),
    start: () => each((host) => host.start()),
    kill: () => each((host) => host.kill()),
    quiesce: () => each((host) => host.quiesce()),
    pause: () => each((host) => host.hold("paused")),
    resume: () => each((host) => host.end("paused")),
    isPaused: () => first.is("paused"),
    armKill: (condition) => each((host) => host.armKill(condition)),
    hold: (as) => each((host) => host.hold(as)),
    end: (as) => each((host) => host.end(as)),
    attachService: (id, outlet) => sharedEnd(members, (host) => host.attachService(id, outlet)),
    attachSwitch: (id, outlet) => sharedEnd(members, (host) => host.attachSwitch(id, outlet)),
  };
}

function sharedEnd<Frame extends { readonly vm: string }>(
  members: ReadonlyMap<string, SimHost>,
  attach: (host: SimHost) => LinkEnd<Frame>,
): LinkEnd<Frame> {
  const ends = new Map([...members].map(([vm, host]) => [vm, attach(host)]));
  const all = [...ends.values()];
  if (all.length === 1) return firstOf(all);
  const each = forEachOf(all);
  return {
    isAlive: () => all.every((end) => end.isAlive()),
    isPaused: () => all.some((end) => end.isPaused?.()),
    up: (conn) => each((end) => end.up(conn)),
    down: (conn) => each((end) => end.down(conn)),
    refused: () => each((end) => end.refused?.()),
    frame: (conn, frame) => ends.get(frame.vm)?.frame(conn, frame),
  };
}

/** The VMs' connections over one link. A fault of the link hits them all. */
export function groupLinks(all: readonly AnyLink[]): AnyLink {
  const first = firstOf(all);
  if (all.length === 1) return first;
  const each = forEachOf(all);
  return {
    id: first.id,
    roundTrip: () => first.roundTrip(),
    stopped: () => all.reduce((sum, link) => sum + link.stopped(), 0),
    delayed: () => all.reduce((sum, link) => sum + link.delayed(), 0),
    carried: () => ({
      forward: all.reduce((sum, link) => sum + link.carried().forward, 0),
      backward: all.reduce((sum, link) => sum + link.carried().backward, 0),
    }),
    charge: (sender, transfer, done) => first.charge(sender, transfer, done),
    cut: (kind, direction) => each((link) => link.cut(kind, direction)),
    mend: () => each((link) => link.mend()),
    delay: (by, direction) => each((link) => link.delay(by, direction)),
    undelay: () => each((link) => link.undelay()),
    died: (process) => each((link) => link.died(process)),
    ready: (process) => each((link) => link.ready(process)),
    resumed: (process) => each((link) => link.resumed(process)),
  };
}

/** Gives one of several VMs its own random streams, and names it in its events. */
export function worldOfVm(world: World, vm: string): World {
  const { log } = world;
  return {
    ...world,
    vm,
    seed: drawsOf(world, vm).below(2 ** 32),
    log: { ...log, report: (source, what, fields) => log.report(source, what, { vm, ...fields }) },
  };
}

function firstOf<Member>([first]: readonly Member[]): Member {
  invariant(first !== undefined, "a cluster has a VM");
  return first;
}

function forEachOf<Member>(all: readonly Member[]): (act: (member: Member) => void) => void {
  return (act) => {
    for (const member of all) act(member);
  };
}
