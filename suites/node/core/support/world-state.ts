/**
 * The state and the virtual clock of the scripted world (world.ts).
 *
 * A test calls `createWorld`, schedules actions with `at` and `after`, and advances the clock with
 * `runTo`. It injects delays and faults by replacing the functions on `World`. A machine is one
 * host's instance of the VM, and a disk's page is the host's protocol metadata. `alink0` and
 * `alink1` are the replication links.
 */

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
export type LinkId = "alink0" | "alink1" | "mgmt";

export const LINKS: readonly LinkId[] = ["alink0", "alink1", "mgmt"];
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
  /** The stored checksum of each block. */
  readonly table: Map<Lba, number>;
  /** Blocks whose checksum is wrong. */
  readonly corrupt: Set<Lba>;
  /** Every commit fails. */
  isDead: boolean;
}

export interface Guest {
  readonly vmBoot: VmBoot;
  readonly writes: GuestWrite[];
  /** The last log entry that was executed, and its guest time. */
  exec: number;
  time: number;
}

export interface WorldHost {
  readonly name: Host;
  /** The core of the running process. After a kill, that of the last one. */
  core: HostCore;
  isAlive: boolean;
  /** The number of starts. Actions that an earlier process scheduled are dropped. */
  process: number;
  disk: Disk;
  diskFreeAt: Instant;
  guest: Guest | null;
  /** A snapshot of the guest, until the host has read it. */
  frozen: Guest | null;
  /** Connection to each service; null while there is none. */
  readonly serviceConns: Record<Service, number | null>;
  switchConn: number;
  /** The boot to which the switch has sent its route. */
  routed: RandomId | null;
  /** The term that this host last announced to the switch. */
  term: number;
}

interface Ends {
  a: number | null;
  b: number | null;
  /** When the last frame of each direction arrives. */
  readonly busyUntil: { a: Instant; b: Instant };
}

/** The build of the machine on both hosts. */
export const MACHINE = { guest: "g", abi: 1, memoryPages: 1, engine: "e", processor: "p" };

export type Policies = Pick<HostConfig, "release" | "mismatch"> &
  Partial<
    Pick<HostConfig, "bootDelay" | "hasSetUp" | "peerLoss" | "policy" | "preferred" | "services">
  >;

export interface World {
  readonly timing: Timing;
  readonly policies: Policies;
  now: Instant;
  readonly due: { readonly time: Instant; readonly action: () => void }[];
  /** The counter behind identifiers and connection numbers. */
  lastId: number;
  /** Position of the next byte of the only client, over all boots. */
  inputAt: number;
  readonly hosts: Readonly<Record<Host, WorldHost>>;
  readonly links: Readonly<Record<LinkId, Ends>>;
  /** A test may replace one, as if its store were restored. */
  readonly services: Record<Service, QuorumService>;
  /** The reachable services. q2 is down until a test heals it. */
  readonly servicesUp: Set<Service>;
  /** Hosts that the switch reaches. */
  readonly reachedBySwitch: Set<Host>;
  /** Hosts whose frames do not reach the switch. */
  readonly unheardBySwitch: Set<Host>;
  /** The coverage points that either host has reached. */
  readonly coveragePoints: Set<HostMark>;
  readonly notes: { readonly time: Instant; readonly host: Host; readonly note: HostNote }[];
  /** Every snapshot of a guest. The hosts send only its index here. */
  readonly copies: Guest[];
  readonly saved: { readonly host: Host; readonly blocks: readonly BlockRuns[] }[];
  /** The one-way delay of a frame that is sent now. */
  delay: (link: LinkId, from: Host) => Milliseconds;
  serviceDelay: Milliseconds;
  /** Overrides `serviceDelay` for single services. */
  readonly serviceDelays: Map<Service, Milliseconds>;
  /** How long a host's disk takes for a commit. */
  commitTime: (host: Host) => Milliseconds;
  /** The block that the guest writes to, by the write's number. */
  lbaOf: (number: number) => Lba;
  /** Sees each frame between the hosts. Returns the frame to deliver, or null to drop it. */
  onSend: (frame: PeerFrame, from: Host) => PeerFrame | null;
  onSwitchFrame: (frame: ToSwitch, from: Host) => void;
  /** A host's wall clock at time 0, in milliseconds since 1970. */
  wallAhead: (host: Host) => number;
  /** How long a machine takes for one batch. */
  runTime: (host: Host) => Milliseconds;
  /** Whether the guest crashes at this log entry. */
  trapsIn: (host: Host, entry: number) => boolean;
  /** The execution checksum that a machine reports after a log entry. */
  sumOf: (host: Host, entry: number) => number;
  /** Changes what a machine reports, before its host and the invariants see it. */
  resultOf: (host: Host, result: MachineResult, bootNumber: number) => MachineResult;
  onMachineReady: (host: Host) => void;
  /** Runs after every scheduled action. */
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
    lastId: 0,
    inputAt: 1,
    hosts: { a: worldHost("a", timing), b: worldHost("b", timing) },
    links: { alink0: ends(), alink1: ends(), mgmt: ends() },
    services: { q1: serviceOf("q1"), q2: serviceOf("q2") },
    servicesUp: new Set(["q1"]),
    reachedBySwitch: new Set(HOSTS),
    unheardBySwitch: new Set(),
    coveragePoints: new Set(),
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
    corrupt: new Set(),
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
    paths: LINKS.map((id) => {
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

/** Hashed, because a session id is the XOR of two ids and must be unique too. */
function idOf(count: number): RandomId {
  return createHash("sha256").update(`${count}`).digest("hex").slice(0, 32);
}

export function newIds(world: World, count: number): RandomId[] {
  return Array.from({ length: count }, () => {
    world.lastId += 1;
    return idOf(world.lastId);
  });
}

/** Schedules an action. Those with the same time run in the order in which they were scheduled. */
export function at(world: World, time: Instant, action: () => void): void {
  // Most actions are due soon, so search from the front.
  const later = world.due.findIndex((other) => other.time > time);
  world.due.splice(later === -1 ? world.due.length : later, 0, { time, action });
}

export function after(world: World, span: Milliseconds, action: () => void): void {
  at(world, world.now + span, action);
}

export function runTo(world: World, time: Instant): void {
  for (let next = world.due[0]; next !== undefined && next.time <= time; next = world.due[0]) {
    world.due.shift();
    world.now = Math.max(world.now, next.time);
    next.action();
    world.afterEach();
  }
  world.now = time;
}
