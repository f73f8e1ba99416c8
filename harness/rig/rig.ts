/**
 * A rig is a running system under test, joined with its clients and its test bed (the clock,
 * processes and network). Faults and the scenario runner use nothing else, so one plan runs on
 * every bed and against every system that has the capabilities it needs.
 */
import type { Bed, Disks, Drives, Hardware, RealFacilities, SavedDisk } from "./bed.ts";
import type { Client } from "./client.ts";
import type { MachineFaults, PairOperator, System } from "./system.ts";

export type {
  BrokenDisks,
  CutKind,
  Direction,
  DiskFault,
  DiskSource,
  Hardware,
  LinkDelay,
  ProcessExit,
  SavedDisk,
} from "./bed.ts";
export type { ClientAddress, Workload, WorkloadSpec } from "./client.ts";
export type { ClusterSpec, Geography, SiteName, SystemSpec } from "./spec.ts";
export type {
  HostView,
  LinkName,
  MachineFaults,
  OperatorCommand,
  TargetWord,
  Topology,
} from "./system.ts";

/**
 * A plain object whose members never change and do not use `this`. A variant of a rig, such as the
 * view of one VM, is therefore a copy with some members replaced.
 */
export interface Rig extends Bed, System, Client {}

/** A rig of real processes, which can be kept as a live cluster. */
export type RealRig = Rig & { readonly real: RealFacilities } & Required<Pick<Client, "clients">>;

export function isReal(rig: Rig): rig is RealRig {
  return rig.real !== undefined && rig.clients !== undefined;
}

/** Joins a system with the bed that it uses. A member of the system replaces that of the bed. */
export function createRig<Own extends System & Client & Partial<Bed>>(
  bed: Bed,
  system: Own,
): Rig & Own {
  const members: Bed = {
    bed: bed.bed,
    proxy: bed.proxy,
    simulator: bed.simulator,
    real: bed.real,
    marks: bed.marks,
    events: () => bed.events(),
    compactEvents: (recent) => bed.compactEvents?.(recent),
    report: (what, fields, at) => bed.report(what, fields, at),
    teardown: () => bed.teardown(),
    now: () => bed.now(),
    until: (at) => bed.until(at),
    waitFor: (condition, deadline) => bed.waitFor(condition, deadline),
    kill: (...processes) => bed.kill(...processes),
    alive: (process) => bed.alive(process),
    start: (process) => bed.start(process),
    pause: (process) => bed.pause(process),
    resume: (process) => bed.resume(process),
    isPaused: (process) => bed.isPaused(process),
    exits: () => bed.exits(),
    cut: (links, kind, direction) => bed.cut(links, kind, direction),
    mend: (links) => bed.mend(links),
    stopped: (link) => bed.stopped(link),
    delay: (links, by, direction) => bed.delay(links, by, direction),
    undelay: (links) => bed.undelay(links),
    delayed: (link) => bed.delayed(link),
    roundTrips: (link, count) => bed.roundTrips(link, count),
    carried: async (link) => (await bed.carried?.(link)) ?? null,
  };
  return { ...members, ...system };
}

/** What a fault, checker or step may need beyond processes, links and a history. */
export const CAPABILITIES = {
  vm: "a Faultline VM",
  pair: "a protected pair",
  disks: "mirrored disks",
  drives: "a disk in each host",
  machines: "access to the VM's memory and thread",
  hardware: "access to the hosts' clocks and the quorum stores",
  signals: "a server or container that SIGTERM stops",
  files: "access to the hosts' stored data",
  clocks: "access to the hosts' clocks",
  containers: "the containers of a compose file",
} as const;
export type Capability = keyof typeof CAPABILITIES;

export type RigWith<Needs extends Capability> = Rig &
  ("vm" extends Needs ? { readonly runsVms: true } : unknown) &
  ("disks" extends Needs ? Disks : unknown) &
  ("drives" extends Needs ? Drives : unknown) &
  ("hardware" extends Needs ? { readonly hardware: Hardware } : unknown) &
  ("signals" extends Needs ? Required<Pick<System, "terminate">> : unknown) &
  ("containers" extends Needs ? Required<Pick<System, "containers">> : unknown) &
  ("pair" extends Needs ? PairOperator : unknown) &
  ("machines" extends Needs ? { readonly machines: MachineFaults } : unknown);

export type PairRig = RigWith<Exclude<Capability, "signals" | "containers">>;

/** The members by which a rig can provide each capability. */
const MEMBERS = {
  vm: ["runsVms"],
  pair: ["operator"],
  disks: ["saveDisk"],
  drives: ["brokenDisks"],
  machines: ["machines"],
  hardware: ["hardware"],
  signals: ["terminate"],
  files: ["saveDisk", "dataFiles"],
  clocks: ["hardware", "clocks"],
  containers: ["containers"],
} as const;

export function has<Need extends Capability>(rig: Rig, need: Need): rig is RigWith<Need> {
  return MEMBERS[need].some((member) => member in rig);
}

/** An image of every host's disk and quorum store, if the system has them. Skips large disks. */
export async function saveDisks(rig: Rig): Promise<readonly SavedDisk[]> {
  if (!has(rig, "disks")) return [];
  const images: SavedDisk[] = [];
  for (const host of rig.topology.hosts)
    if (rig.isSlowToSave?.(host) !== true) images.push(await rig.saveDisk(host));
  return [...images, ...(await saveStores(rig))];
}

export async function saveStores(rig: Rig): Promise<readonly SavedDisk[]> {
  if (!has(rig, "hardware")) return [];
  return Promise.all(rig.topology.services.map((service) => rig.hardware.saveStore(service)));
}

/** The clients' process in the record. It belongs to the harness, not to the system. */
export const WORKLOAD_PROCESS = "workload";

/** TCP resends a lost segment that no later one reveals after a round trip plus this time. */
export const RTO_MIN_MS = 200;
/** Toxiproxy cannot see whether a connection is silent, so a loss stalls it for up to this long. */
export const LOSS_STALL_MAX_MS = 2 * RTO_MIN_MS;
