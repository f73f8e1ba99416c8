/**
 * The scripted world: the state machines (cores) of two hosts, `a` and `b`, and two quorum services
 * on one virtual clock. A test schedules every event itself. Nothing is random, so equal calls give
 * equal runs. It models:
 *
 * - Links between the hosts, whose two ends open and close separately. A frame that was sent before
 *   the sender's end closed still arrives while the receiver's end is open. A connection keeps its
 *   frames in order; `delay` and `onSend` delay, change or drop them.
 * - Disks whose commits complete in order, and are durable only then. A killed host loses its
 *   commits in flight. A disk may die or be replaced.
 * - A guest that writes one block at boot, and for each input writes one block, flushes and sends
 *   one byte.
 * - Quorum services that persist each change before they reply, and can be cut off from both hosts.
 *   The second is unreachable until a test heals it.
 *
 * The simulator's invariants run on every step (world-invariants.ts). Unlike harness/bed/sim, it
 * has no codecs, torn writes, clock skew, late ticks or redials, and only a stub of a switch.
 */

import type { RandomId, VmBoot } from "../../../../node/core/identity.ts";
import {
  BLOCK_SIZE,
  extentOf,
  type Instant,
  type Lba,
  type Milliseconds,
} from "../../../../node/core/units.ts";
import { sumsOf, writeIn } from "./world-disk.ts";
import { closeEnd, deliver, deliverToService } from "./world-effects.ts";
import { invariantsOf } from "./world-invariants.ts";
import {
  after,
  at,
  coreOf,
  HOSTS,
  type Host,
  LINKS,
  type LinkId,
  newIds,
  otherOf,
  SERVICES,
  type Service,
  type World,
  type WorldHost,
} from "./world-state.ts";

/** The period at which the switch sends heartbeats to every host that it reaches. */
const SWITCH_HEARTBEAT: Milliseconds = 50;

/**
 * Starts a host's process on its disk. It connects to the quorum service and the switch at once,
 * but its links to the peer stay closed.
 */
export function startHost(world: World, name: Host): void {
  const host = world.hosts[name];
  invariantsOf(world).noticeEdits();
  host.process += 1;
  host.isAlive = true;
  host.core = coreOf(name, world.timing, world.policies);
  host.guest = null;
  host.diskFreeAt = world.now;
  const { page, applied, intents, dirty } = structuredClone(host.disk);
  deliver(world, world.hosts[name], {
    kind: "start",
    disk: {
      ...{ page, applied, intents, dirty, sums: new Map([[0, sumsOf(host.disk)]]), torn: [] },
      lostEntries: 0,
      corrupt: [...host.disk.corrupt]
        .filter((lba) => intents.get(0)?.has(extentOf(lba)) !== true)
        .map((lba) => ({
          ...{ volume: 0, lba, sum: host.disk.table.get(lba) ?? null },
          data: host.disk.blocks.get(lba) ?? new Uint8Array(BLOCK_SIZE),
        })),
    },
    ids: newIds(world, 64),
  });
  const { process } = host;
  let lastHeartbeatAt = world.now;
  const tick = (): void => {
    if (!host.isAlive || host.process !== process) return;
    deliver(world, world.hosts[name], { kind: "tick" });
    if (world.now >= lastHeartbeatAt + SWITCH_HEARTBEAT && world.reachedBySwitch.has(name)) {
      lastHeartbeatAt = world.now;
      const isHeard = !world.unheardBySwitch.has(name);
      const beat = { kind: "beat", vm: "vm1", isHeard } as const;
      deliver(world, host, {
        kind: "switch-frame",
        switch: "s1",
        conn: host.switchConn,
        frame: beat,
      });
    }
    after(world, world.timing.tick, tick);
  };
  after(world, world.timing.tick, tick);
  for (const service of SERVICES) connectService(world, host, service);
  world.lastId += 1;
  host.switchConn = world.lastId;
  deliver(world, world.hosts[name], { kind: "switch-up", switch: "s1", conn: host.switchConn });
}

/** Kills a host's process. Its peer sees no link close until `closeLink` is called. */
export function kill(world: World, name: Host): void {
  const host = world.hosts[name];
  host.isAlive = false;
  invariantsOf(world).noticeEdits();
  invariantsOf(world).watch.died(name);
  for (const link of LINKS) world.links[link][name] = null;
  for (const service of SERVICES) {
    const conn = host.serviceConns[service];
    host.serviceConns[service] = null;
    if (conn !== null) deliverToService(world, service, { kind: "closed", conn });
  }
}

/** Kills a host, lets its peer notice, and starts it again. Its links stay closed. */
export function restart(world: World, name: Host): void {
  kill(world, name);
  for (const link of LINKS) closeLink(world, link, otherOf(name));
  startHost(world, name);
}

/** Opens a new connection on a link, at both ends. */
export function openLink(world: World, link: LinkId): void {
  world.lastId += 1;
  const conn = world.lastId;
  const ends = world.links[link];
  ends.a = conn;
  ends.b = conn;
  ends.busyUntil.a = world.now;
  ends.busyUntil.b = world.now;
  for (const host of HOSTS)
    deliver(world, world.hosts[host], { kind: "path-up", path: link, conn });
}

export function openLinks(world: World): void {
  for (const link of LINKS) openLink(world, link);
}

/** Closes a link at one host, or without `host` at both. */
export function closeLink(world: World, link: LinkId, host?: Host): void {
  for (const end of host === undefined ? HOSTS : [host]) {
    closeEnd(world, link, world.hosts[end]);
  }
}

export function cutService(world: World, service: Service = "q1"): void {
  world.servicesUp.delete(service);
  for (const name of HOSTS) {
    const host = world.hosts[name];
    const conn = host.serviceConns[service];
    host.serviceConns[service] = null;
    if (conn === null) continue;
    deliverToService(world, service, { kind: "closed", conn });
    deliver(world, world.hosts[name], { kind: "service-down", service, conn });
  }
}

export function healService(world: World, service: Service = "q1"): void {
  world.servicesUp.add(service);
  for (const name of HOSTS) connectService(world, world.hosts[name], service);
}

function connectService(world: World, host: WorldHost, service: Service): void {
  if (!world.servicesUp.has(service) || !host.isAlive) return;
  world.lastId += 1;
  const conn = world.lastId;
  host.serviceConns[service] = conn;
  deliverToService(world, service, { kind: "connected", conn, host: host.name, vm: "vm1" });
  deliver(world, host, { kind: "service-up", service, conn });
}

/**
 * Sends a client's request to whichever host runs the VM. It is lost if none does.
 * @param size the number of bytes, of which the first is `byte`
 */
export function input(world: World, byte = 0, size = 1): void {
  for (const name of HOSTS) {
    const host = world.hosts[name];
    const { running, vmBoot } = host.core.peek();
    if (!host.isAlive || !running || vmBoot === null) continue;
    if (host.routed !== vmBoot.id) {
      const at = { vm: "vm1", vmBoot, route: 1 };
      const from = { kind: "switch-frame", switch: "s1", conn: host.switchConn } as const;
      host.routed = vmBoot.id;
      const positions = {
        kind: "positions",
        ...at,
        term: host.term,
        home: 1,
        sessions: [],
      } as const;
      deliver(world, host, { frame: positions, ...from });
    }
    const bytes = new Uint8Array(size);
    bytes[0] = byte;
    deliver(world, host, clientBytes(host, { vmBoot, position: world.inputAt, bytes }));
  }
  world.inputAt += size;
}

export function clientBytes(
  host: WorldHost,
  { vmBoot, position, bytes }: { vmBoot: VmBoot; position: number; bytes: Uint8Array },
) {
  return {
    kind: "switch-frame",
    switch: "s1",
    conn: host.switchConn,
    frame: {
      kind: "client",
      vm: "vm1",
      vmBoot,
      route: 1,
      session: 1,
      position,
      what: "data",
      bytes,
    },
  } as const;
}

export function inputEvery(world: World, from: Instant, to: Instant, every: Milliseconds): void {
  for (let time = from; time < to; time += every) at(world, time, () => input(world));
}

/**
 * A summary of a host's state, for assertions.
 *
 * - `right`: what it may do without its peer (`Right` in node/core/disk/page.ts).
 * - `derived`: the state that operators see, such as `duplex` (redundant).
 * - `barred`: why it may not boot the VM, or null.
 * - `completed`: the last guest write that is durable on every copy in use.
 */
export function statusOf(world: World, name: Host): HostStatus {
  const { core, isAlive, disk } = world.hosts[name];
  const peek = core.peek();
  return {
    isAlive,
    right: peek.right,
    durableRight: disk.page?.right ?? null,
    gen: disk.page?.gen?.id ?? null,
    running: isAlive && peek.running,
    acceptsInput: isAlive && peek.mayAcceptInput(world.now),
    session: peek.session !== null,
    derived: peek.derived,
    barred: peek.barred,
    completed: peek.completed,
    intents: [...(disk.intents.get(0) ?? [])],
  };
}

export interface HostStatus {
  readonly isAlive: boolean;
  readonly right: string;
  readonly durableRight: string | null;
  readonly gen: RandomId | null;
  readonly running: boolean;
  readonly acceptsInput: boolean;
  readonly session: boolean;
  readonly derived: string;
  readonly barred: string | null;
  readonly completed: number;
  /** The durable write-intent bits. */
  readonly intents: readonly number[];
}

/** The durable contents: block → `boot.write`. */
export function blocksOf(world: World, name: Host): Readonly<Record<Lba, string>> {
  return Object.fromEntries(
    [...world.hosts[name].disk.blocks].map(([lba, data]) => {
      const { bootNumber, number } = writeIn(data);
      return [lba, `${bootNumber}.${number}`];
    }),
  );
}

/** Each block's newest completed write, according to the active host: block → `boot.write`. */
export function completedWritesOf(
  world: World,
  name: Host,
): ReadonlyMap<Lba, readonly [number, number]> {
  const { core, guest } = world.hosts[name];
  const { completed } = core.peek();
  const bootNumber = guest?.vmBoot.n ?? 0;
  const newest = new Map<Lba, readonly [number, number]>();
  for (const { number, lba } of guest?.writes ?? []) {
    if (number <= completed) newest.set(lba, [bootNumber, number]);
  }
  return newest;
}

/** The writes that a disk lacks, and has no newer version of. */
export function missingOn(
  world: World,
  name: Host,
  required: ReadonlyMap<Lba, readonly [number, number]>,
): readonly string[] {
  const { blocks } = world.hosts[name].disk;
  return [...required].flatMap(([lba, [bootNumber, number]]) => {
    const data = blocks.get(lba);
    const held = data === undefined ? { bootNumber: 0, number: 0 } : writeIn(data);
    const isHeld =
      held.bootNumber > bootNumber || (held.bootNumber === bootNumber && held.number >= number);
    return isHeld ? [] : [`${lba}: ${bootNumber}.${number}`];
  });
}

/**
 * The writes that a paired active host counts as complete, although the peer's disk has neither
 * them nor a newer version. Empty for a standalone host.
 */
export function missingOnPeer(world: World): readonly string[] {
  return HOSTS.flatMap((name) => {
    const { core, guest, isAlive } = world.hosts[name];
    const { running, right, completed } = core.peek();
    if (!isAlive || !running || guest === null || right === "sole") return [];
    const { blocks } = world.hosts[otherOf(name)].disk;
    const bootNumber = guest.vmBoot.n;
    return guest.writes
      .filter(({ number, lba }) => {
        const data = blocks.get(lba);
        const held = data === undefined ? null : writeIn(data);
        return number <= completed && !(held?.bootNumber === bootNumber && held.number >= number);
      })
      .map(({ number }) => `${bootNumber}.${number}`);
  });
}
