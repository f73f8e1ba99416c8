/** What the small world of world.ts holds, and its clock. */

import { createHash } from "node:crypto";
import { blankPage, type Page } from "../../../../node/core/disk/page.ts";
import type { RandomId, VmBoot, VolumeId } from "../../../../node/core/identity.ts";
import type { GuestWrite, MachineResult } from "../../../../node/core/machine/entry.ts";
import type { HostMark } from "../../../../node/core/marks.ts";
import type { HostConfig, HostNote } from "../../../../node/core/pair/contract/contract.ts";
import type { BlockRuns, PeerFrame } from "../../../../node/core/pair/contract/frames.ts";
import { DEFAULT_POLICY } from "../../../../node/core/pair/contract/policy.ts";
import { createHost, type HostCore } from "../../../../node/core/pair/host/host.ts";
import { createQuorumService, type QuorumService } from "../../../../node/core/quorum/service.ts";
import type { ToSwitch } from "../../../../node/core/switch/frames.ts";
import { type Timing, timingFor } from "../../../../node/core/timing.ts";
import type { Instant, Lba, Milliseconds } from "../../../../node/core/units.ts";

export type Host = "a" | "b";
export type Way = "alink0" | "alink1" | "mgmt";

export const WAYS: readonly Way[] = ["alink0", "alink1", "mgmt"];
export type Service = "q1" | "q2";
/** Preferred one first. */
export const SERVICES: readonly Service[] = ["q1", "q2"];
export const HOSTS: readonly Host[] = ["a", "b"];
export const BLOCKS = 1_024;
export const VOLUMES = [{ id: 0, blocks: BLOCKS }];
export const LAN_MS = 0.3;
const COMMIT_MS = 0.5;
const RUN_MS = 0.1;
/** The guest writes to the first blocks, one after the other. */
const INPUT_BLOCKS = 7;

export interface Disk {
  page: Page | null;
  applied: { readonly boot: RandomId; readonly number: number } | null;
  readonly intents: Map<VolumeId, Set<number>>;
  readonly dirty: Map<VolumeId, Set<Lba>>;
  readonly blocks: Map<Lba, Uint8Array>;
  /** What the checksum table says. */
  readonly table: Map<Lba, number>;
  /** Blocks whose checksum is wrong. */
  readonly rotten: Set<Lba>;
  /** Every commit fails. */
  isDead: boolean;
}

export interface Guest {
  readonly vmBoot: VmBoot;
  readonly writes: GuestWrite[];
  /** Entry executed last, and its time. */
  exec: number;
  time: number;
}

export interface WorldHost {
  readonly name: Host;
  /** Of the process that runs; the last one's after a kill. */
  core: HostCore;
  isAlive: boolean;
  /** Counts processes; what an older one left under way goes nowhere. */
  process: number;
  disk: Disk;
  diskFreeAt: Instant;
  guest: Guest | null;
  /** A copy of the guest, until it was read. */
  frozen: Guest | null;
  /** Connection to each service; null while there is none. */
  readonly serviceConns: Record<Service, number | null>;
  switchConn: number;
  /** Boot to which a switch has told its route. */
  routed: RandomId | null;
  /** Announced last. */
  term: number;
}

interface Ends {
  a: number | null;
  b: number | null;
  /** When the last frame of each direction arrives. */
  readonly busyUntil: { a: Instant; b: Instant };
}

/** Of the VM, at Level 3. */
/** Of both hosts. */
export const MACHINE = { guest: "g", abi: 1, memoryPages: 1, engine: "e", processor: "p" };

export type Policies = Pick<HostConfig, "release" | "mismatch"> &
  Partial<Pick<HostConfig, "bootDelay" | "peerLoss" | "policy" | "preferred" | "services">>;

export interface World {
  readonly timing: Timing;
  readonly policies: Policies;
  now: Instant;
  readonly due: { readonly time: Instant; readonly act: () => void }[];
  drawn: number;
  /** Position of the next byte of the only client, over all boots. */
  inputAt: number;
  readonly hosts: Readonly<Record<Host, WorldHost>>;
  readonly ways: Readonly<Record<Way, Ends>>;
  /** A schedule may put another one in its place, as after a restore. */
  readonly services: Record<Service, QuorumService>;
  /** Services that can be reached; q2 only once it was mended. */
  readonly servicesUp: Set<Service>;
  /** Hosts that the switch reaches. */
  readonly reached: Set<Host>;
  /** Hosts of which it hears nothing. */
  readonly unheard: Set<Host>;
  /** Rare branches that any host has reached. */
  readonly marks: Set<HostMark>;
  readonly notes: { readonly time: Instant; readonly host: Host; readonly note: HostNote }[];
  /** Every copy that was read; what is sent of one is its place here. */
  readonly copies: Guest[];
  readonly saved: { readonly host: Host; readonly blocks: readonly BlockRuns[] }[];
  /** One way, for a frame sent now. */
  delay: (way: Way, from: Host) => Milliseconds;
  serviceDelay: Milliseconds;
  /** Of one service, in place of that. */
  readonly serviceDelays: Map<Service, Milliseconds>;
  /** How long a host's disk takes for a commit. */
  commitTime: (host: Host) => Milliseconds;
  /** Block of a guest's write after an input, by the write's number. */
  lbaOf: (number: number) => Lba;
  /** @returns the frame that travels; null: it is lost */
  onSend: (frame: PeerFrame, from: Host) => PeerFrame | null;
  onSwitchFrame: (frame: ToSwitch, from: Host) => void;
  /** What a host's wall clock says at 0. Unit: milliseconds since 1970. */
  wallAhead: (host: Host) => number;
  /** What a machine takes for one run. */
  runTime: (host: Host) => Milliseconds;
  /** A machine's guest traps in this entry. */
  trapsIn: (host: Host, entry: number) => boolean;
  /** Of a machine's chain after an entry. */
  sumOf: (host: Host, entry: number) => number;
  /** Changes what a machine reports, before its host and the invariants see it. */
  resultOf: (host: Host, result: MachineResult, bootN: number) => MachineResult;
  onMachineReady: (host: Host) => void;
  /** After each thing that happened. */
  afterEach: () => void;
}

export const otherOf = (host: Host): Host => (host === "a" ? "b" : "a");

const POLICIES: Policies = { release: "received", mismatch: "keep-active" };

export function createWorld(
  timing: Timing = timingFor({ peer: 0, quorum: 0 }),
  policies: Policies = POLICIES,
): World {
  const ends = (): Ends => ({ a: null, b: null, busyUntil: { a: 0, b: 0 } });
  return {
    timing,
    policies,
    now: 0,
    due: [],
    drawn: 0,
    inputAt: 1,
    hosts: { a: worldHost("a", timing), b: worldHost("b", timing) },
    ways: { alink0: ends(), alink1: ends(), mgmt: ends() },
    services: { q1: serviceOf("q1"), q2: serviceOf("q2") },
    servicesUp: new Set(["q1"]),
    reached: new Set(HOSTS),
    unheard: new Set(),
    marks: new Set(),
    notes: [],
    copies: [],
    saved: [],
    delay: () => LAN_MS,
    serviceDelay: LAN_MS,
    serviceDelays: new Map(),
    commitTime: () => COMMIT_MS,
    lbaOf: (number) => number % INPUT_BLOCKS,
    onSend: (frame) => frame,
    onSwitchFrame: () => undefined,
    wallAhead: () => 0,
    runTime: () => RUN_MS,
    trapsIn: () => false,
    sumOf: (_, entry) => entry,
    resultOf: (_, result) => result,
    onMachineReady: () => undefined,
    afterEach: () => undefined,
  };
}

function serviceOf(service: Service): QuorumService {
  const config = { cluster: "c", service, records: [], confirmAfterRestart: false };
  return createQuorumService({ ...config, instance: idOf(service === "q1" ? 0 : -1) });
}

export function blankDisk(): Disk {
  return {
    page: blankPage({ cluster: "c", vm: "vm1", volumes: VOLUMES }),
    applied: null,
    intents: new Map([[0, new Set()]]),
    dirty: new Map([[0, new Set()]]),
    blocks: new Map(),
    table: new Map(),
    rotten: new Set(),
    isDead: false,
  };
}

function worldHost(name: Host, timing: Timing): WorldHost {
  return {
    name,
    core: coreOf(name, timing),
    isAlive: false,
    process: 0,
    disk: blankDisk(),
    diskFreeAt: 0,
    guest: null,
    frozen: null,
    serviceConns: { q1: null, q2: null },
    switchConn: 0,
    routed: null,
    term: 1,
  };
}

export function coreOf(host: Host, timing: Timing, policies: Policies = POLICIES): HostCore {
  return createHost(configOf(host, timing, policies));
}

export function configOf(host: Host, timing: Timing, policies: Policies = POLICIES): HostConfig {
  return {
    cluster: "c",
    vm: "vm1",
    host,
    peer: otherOf(host),
    volumes: VOLUMES,
    paths: WAYS.map((id) => {
      const role = id === "mgmt" ? "mgmt" : "alink";
      return { id, role, dials: (role === "alink") === (host === "a") };
    }),
    services: SERVICES,
    switches: ["s1"],
    preferred: "a",
    protect: host === "a",
    peerLoss: "preferred",
    bootDelay: 0,
    // These tests use slow disks to open races, so only a stall fails one.
    policy: { ...DEFAULT_POLICY, slowDiskMs: 1_000 },
    ...policies,
    level: 2,
    machine: MACHINE,
    timing,
  };
}

/** Scattered, since the xor of two ids must not meet that of two others. */
function idOf(count: number): RandomId {
  return createHash("sha256").update(`${count}`).digest("hex").slice(0, 32);
}

export function draw(world: World, count: number): RandomId[] {
  return Array.from({ length: count }, () => {
    world.drawn += 1;
    return idOf(world.drawn);
  });
}

/** Acts of one time happen in the order in which they were asked for. */
export function at(world: World, time: Instant, act: () => void): void {
  // Most acts are due soon, and the end of the list holds the rest of the schedule.
  const later = world.due.findIndex((other) => other.time > time);
  world.due.splice(later === -1 ? world.due.length : later, 0, { time, act });
}

export function after(world: World, span: Milliseconds, act: () => void): void {
  at(world, world.now + span, act);
}

export function runTo(world: World, time: Instant): void {
  for (let next = world.due[0]; next !== undefined && next.time <= time; next = world.due[0]) {
    world.due.shift();
    world.now = Math.max(world.now, next.time);
    next.act();
    world.afterEach();
  }
  world.now = time;
}
