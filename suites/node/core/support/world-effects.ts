/**
 * The driver of the scripted world (world.ts). `deliver` passes an event to a host's core, and
 * performs the effects on the world's links, disks, guests and quorum services. Each completion is
 * scheduled on the virtual clock. A machine is one host's instance of the VM.
 */

import type { HostInput } from "../../../../harness/systems/pair/sim/core.ts";
import { sumOfBlock } from "../../../../node/core/block-sum.ts";
import { invariant, unreachable } from "../../../../node/core/invariant.ts";
import type {
  Entry,
  GuestWrite,
  MachineOutput,
  MachineResult,
} from "../../../../node/core/machine/entry.ts";
import type { HostEffect } from "../../../../node/core/pair/contract/contract.ts";
import type { QuorumEvent } from "../../../../node/core/quorum/service.ts";
import type { ToSwitch } from "../../../../node/core/switch/frames.ts";
import { BLOCK_SIZE, type Milliseconds } from "../../../../node/core/units.ts";
import { blockOf } from "./world-disk.ts";
import { invariantsOf } from "./world-invariants.ts";
import {
  after,
  at,
  type Guest,
  HOSTS,
  LINKS,
  newIds,
  otherOf,
  SERVICES,
  type Service,
  type World,
  type WorldHost,
} from "./world-state.ts";

const COMMIT_MS = 0.5;
const READ_MS = 1;
const MACHINE_START_MS = 3;
const MACHINE_RUN_MS = 0.1;
/** A client's byte that the guest answers without a write. */
export const READ = 1;
/** The guest writes here at its boot. */
const BOOT_LBA = 1_000;

/** Runs one step of a host's core. An exception fails the test. */
export function deliver(world: World, host: WorldHost, event: HostInput): void {
  if (!host.isAlive) return;
  const { now } = world;
  const wallMs = now + world.wallAhead(host.name);
  const { watch } = invariantsOf(world);
  // Stamped in place, as the real driver does.
  const timed = event as HostInput & { now: number; wallMs: number };
  timed.now = now;
  timed.wallMs = wallMs;
  for (const effect of host.core.step(timed)) {
    watch.effect(host.name, effect);
    perform(world, host, effect);
  }
  // oxlint-disable-next-line typescript/no-unnecessary-condition -- an effect can kill the host
  if (host.isAlive) watch.stepped(host.name);
}

/** These need a formatted disk or a recovery site, and are tested in the simulator. */
const SIMULATED = [
  "read-range",
  "guest-data",
  "check-disk",
  "probe-disk",
  "reload-disk",
  "send-wan",
  "save-part",
] as const;

const isSimulated = (
  effect: HostEffect,
): effect is Extract<HostEffect, { kind: (typeof SIMULATED)[number] }> =>
  SIMULATED.some((kind) => kind === effect.kind);

function perform(world: World, host: WorldHost, effect: HostEffect): void {
  if (isSimulated(effect)) return;
  switch (effect.kind) {
    case "send-peer":
      sendPeer(world, host, effect);
      return;
    case "close-path":
      for (const link of LINKS) {
        if (link === effect.path && world.links[link][host.name] === effect.conn)
          closeEnd(world, link, host);
      }
      return;
    case "send-service":
      toService(world, host, effect);
      return;
    case "commit":
      commit(world, host, effect);
      return;
    case "read-volumes":
      readVolumes(world, host, effect.token);
      return;

    case "read-blocks":
      readBlocks(world, host, effect);
      return;
    case "save-blocks":
      saveBlocks(world, host, effect);
      return;
    case "machine-start":
      startMachine(world, host, effect);
      return;
    case "machine-run":
      runMachine(world, host, effect.entries);
      return;
    case "machine-freeze":
      freezeMachine(world, host);
      return;
    case "machine-read":
      readMachine(world, host);
      return;
    case "machine-restore":
      restoreMachine(world, host, effect);
      return;
    case "machine-stop":
      host.guest = null;
      return;
    case "need-ids":
      later(world, host, 0, () => deliver(world, host, { kind: "ids", ids: newIds(world, 32) }));
      return;
    case "note":
      world.notes.push({ time: world.now, host: host.name, note: effect.note });
      return;
    case "send-switch":
      toSwitch(world, host, effect.frame);
      return;
    case "mark":
      world.coveragePoints.add(effect.mark);
      return;
    default:
      unreachable(effect);
  }
}

/** The switch follows every announcement, and sends its route again. */
function toSwitch(world: World, host: WorldHost, frame: ToSwitch): void {
  if (frame.kind === "announce") {
    host.term = frame.announcement.term;
    host.routed = null;
  }
  world.onSwitchFrame(frame, host.name);
}

/** Schedules an action, which is dropped if the process dies first. */
function later(world: World, host: WorldHost, span: Milliseconds, act: () => void): void {
  const { process } = host;
  after(world, span, () => {
    if (host.isAlive && host.process === process) act();
  });
}

export function closeEnd(world: World, link: (typeof LINKS)[number], host: WorldHost): void {
  const conn = world.links[link][host.name];
  world.links[link][host.name] = null;
  if (conn !== null) deliver(world, host, { kind: "path-down", path: link, conn });
}

function sendPeer(
  world: World,
  from: WorldHost,
  { path, conn, frame }: HostEffect & { kind: "send-peer" },
): void {
  const link = LINKS.find((candidate) => candidate === path);
  if (link === undefined || world.links[link][from.name] !== conn) return;
  const sent = world.onSend(frame, from.name);
  if (sent === null) return;
  const ends = world.links[link];
  const to = world.hosts[otherOf(from.name)];
  const arrival = Math.max(ends.busyUntil[from.name], world.now + world.delay(link, from.name));
  ends.busyUntil[from.name] = arrival;
  at(world, arrival, () => {
    if (ends[to.name] !== conn) return;
    deliver(world, to, { kind: "peer-frame", path: link, conn, frame: sent });
  });
}

function toService(
  world: World,
  host: WorldHost,
  { service: name, conn, frame }: HostEffect & { kind: "send-service" },
): void {
  const service = SERVICES.find((candidate) => candidate === name);
  if (service === undefined) return;
  after(world, delayOf(world, service), () => {
    if (host.serviceConns[service] !== conn) return;
    deliverToService(world, service, { kind: "frame", conn, frame });
  });
}

const delayOf = ({ serviceDelays, serviceDelay }: World, service: Service): Milliseconds =>
  serviceDelays.get(service) ?? serviceDelay;

/** A service stores a change in half a millisecond; its store never fails. */
export function deliverToService(world: World, service: Service, event: QuorumEvent): void {
  for (const effect of world.services[service].step(event)) {
    if (effect.kind === "persist") {
      const { token, records } = effect;
      after(world, COMMIT_MS, () => {
        invariantsOf(world).persisted(world.services[service], records);
        deliverToService(world, service, { kind: "persisted", token });
      });
    } else if (effect.kind === "send") {
      const { conn, frame } = effect;
      after(world, delayOf(world, service), () => {
        const host = HOSTS.map((name) => world.hosts[name]).find(
          (candidate) => candidate.serviceConns[service] === conn,
        );
        if (host !== undefined)
          deliver(world, host, { kind: "service-frame", service, conn, frame });
      });
    }
  }
}

function commit(
  world: World,
  host: WorldHost,
  { token, ops }: HostEffect & { kind: "commit" },
): void {
  host.diskFreeAt = Math.max(host.diskFreeAt, world.now + world.commitTime(host.name));
  later(world, host, host.diskFreeAt - world.now, () => {
    if (host.disk.isDead) {
      deliver(world, host, { kind: "disk-failed", token, code: "EIO" });
      return;
    }
    invariantsOf(world).commit(host.name, ops);
    deliver(world, host, { kind: "disk-done", token });
  });
}

function readBlocks(
  world: World,
  host: WorldHost,
  { token, lbas }: HostEffect & { kind: "read-blocks" },
): void {
  // Earlier commits are durable by then.
  later(world, host, Math.max(host.diskFreeAt - world.now, READ_MS), () => {
    const blocks = lbas.map((lba) => {
      const data = host.disk.blocks.get(lba) ?? new Uint8Array(BLOCK_SIZE);
      const isBad = host.disk.corrupt.has(lba);
      return { volume: 0, lba, data, sum: sumOfBlock(data), isBad };
    });
    deliver(world, host, { kind: "blocks-read", token, blocks });
  });
}

function saveBlocks(
  world: World,
  host: WorldHost,
  { token, blocks }: HostEffect & { kind: "save-blocks" },
): void {
  world.saved.push({ host: host.name, blocks });
  later(world, host, COMMIT_MS, () =>
    deliver(world, host, { kind: "blocks-saved", token, file: "saved" }),
  );
}

function readVolumes(world: World, host: WorldHost, token: number): void {
  const span = Math.max(host.diskFreeAt, world.now + READ_MS) - world.now;
  later(world, host, span, () => {
    const { blocks, corrupt } = host.disk;
    const found = [...blocks].map(([lba, data]) => ({ volume: 0, lba, data: data.slice() }));
    const bad = found
      .filter(({ lba }) => corrupt.has(lba))
      .map((block) => ({ ...block, sum: sumOfBlock(block.data) }));
    deliver(world, host, { kind: "volumes-read", token, blocks: found, bad });
  });
}

function startMachine(
  world: World,
  host: WorldHost,
  { vmBoot, delay }: HostEffect & { kind: "machine-start" },
): void {
  const guest: Guest = { vmBoot, writes: [], exec: 0, time: 0 };
  host.guest = guest;
  later(world, host, Math.max(delay, MACHINE_START_MS), () => {
    if (host.guest !== guest) return;
    deliver(world, host, { kind: "machine-ready", vmBoot });
    world.onMachineReady(host.name);
  });
}

function runMachine(world: World, host: WorldHost, entries: readonly Entry[]): void {
  const { guest } = host;
  invariant(guest !== null, "a machine runs only after its start");
  later(world, host, world.runTime(host.name), () => {
    if (host.guest !== guest) return;
    const before = guest.writes.length;
    const trapped = entries.find(({ i }) => world.trapsIn(host.name, i)) ?? null;
    const done = entries.filter(({ i }) => trapped === null || i < trapped.i);
    const outputs = done.flatMap((entry) => execute(world, guest, entry));
    const last = done.at(-1);
    guest.exec = last?.i ?? guest.exec;
    guest.time = last?.t ?? guest.time;
    const result: MachineResult = {
      exec: guest.exec,
      writes: guest.writes.slice(before),
      flushes: guest.writes.length,
      outputs,
      receives: receivesOf(done),
      ended: [],
      timerAt: null,
      trap: trapped === null ? null : { at: trapped.i, why: "as told" },
      chains: done
        .filter(
          (entry) => world.policies.release === "compared" || entry.i % 64 === 0 || entry === last,
        )
        .map(({ i }) => ({ i, sum: world.sumOf(host.name, i) })),
      pages: [],
    };
    const { vmBoot } = guest;
    const reported = world.resultOf(host.name, result, vmBoot.n);
    invariantsOf(world).result(host.name, vmBoot, reported);
    deliver(world, host, { kind: "machine-result", vmBoot, result: reported });
  });
}

function freezeMachine(world: World, host: WorldHost): void {
  const { guest } = host;
  invariant(guest !== null, "a machine is copied only after its start");
  later(world, host, MACHINE_RUN_MS, () => {
    if (host.guest !== guest) return;
    host.frozen = { ...guest, writes: [...guest.writes] };
    deliver(world, host, { kind: "machine-frozen", vmBoot: guest.vmBoot });
  });
}

/** One part, then the end. */
function readMachine(world: World, host: WorldHost): void {
  const { guest } = host;
  invariant(guest !== null, "a copy is read while its machine runs");
  later(world, host, MACHINE_RUN_MS, () => {
    if (host.guest !== guest) return;
    const { vmBoot } = guest;
    const isLast = host.frozen === null;
    const bytes = isLast ? new Uint8Array() : Uint8Array.of(world.copies.length);
    if (host.frozen !== null) world.copies.push(host.frozen);
    host.frozen = null;
    deliver(world, host, { kind: "machine-part", vmBoot, bytes, isLast });
  });
}

function restoreMachine(
  world: World,
  host: WorldHost,
  { vmBoot, parts }: HostEffect & { kind: "machine-restore" },
): void {
  const copy = world.copies[parts[0]?.[0] ?? -1];
  invariant(copy !== undefined, "what is restored was copied");
  const guest: Guest = { ...copy, vmBoot, writes: [...copy.writes] };
  host.guest = guest;
  later(world, host, MACHINE_START_MS, () => {
    if (host.guest !== guest) return;
    const written = guest.writes.length;
    const state = {
      ...{ exec: guest.exec, time: guest.time, lastWrite: written, flushes: written },
      ...{ timerAt: null, outputs: [], receives: [] },
    };
    deliver(world, host, { kind: "machine-restored", vmBoot, state });
  });
}

function receivesOf(entries: readonly Entry[]): MachineResult["receives"] {
  const last = entries.flatMap((entry) => (entry.kind === "input" ? entry.segments : [])).at(-1);
  if (last === undefined) return [];
  return [{ session: last.session, position: last.position + last.bytes.length }];
}

/**
 * Each boot and each input causes one write and a flush. An input also sends the client one byte
 * after that flush. A `READ` only replies.
 */
function execute(world: World, guest: Guest, entry: Entry): readonly MachineOutput[] {
  if (entry.kind !== "boot" && entry.kind !== "input") return [];
  if (entry.kind === "input" && entry.segments[0]?.bytes[0] === READ) {
    const barrier = guest.writes.length;
    const at = { session: 1, position: entry.i, cause: entry.i, barrier } as const;
    return [{ ...at, what: "data", bytes: new Uint8Array(1) }];
  }
  const number = guest.writes.length + 1;
  const lba = entry.kind === "boot" ? BOOT_LBA : world.lbaOf(number);
  const data = blockOf(guest.vmBoot.n, number);
  const write: GuestWrite = {
    number,
    epoch: number,
    cause: entry.i,
    volume: 0,
    lba,
    data,
    sum: sumOfBlock(data),
  };
  guest.writes.push(write);
  if (entry.kind === "boot") return [];
  const bytes = new Uint8Array(1);
  return [{ session: 1, position: number, what: "data", bytes, cause: entry.i, barrier: number }];
}
