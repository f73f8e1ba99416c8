/**
 * Starts the cluster of `faultline up` and tears it down afterwards. Level 1 starts a pool of hosts
 * with shared storage, and Levels 2 and 3 a pair of hosts. The rig is the harness's handle on the
 * started cluster.
 */

import { randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import * as v from "valibot";
import { HEALTH_FILE } from "../../../harness/bed/compose/layout.ts";
import { requirePosix } from "../../../harness/bed/local/requirements.ts";
import { configuredGuestOf } from "../../../harness/guests/registry.ts";
import { ROUTE_FACTOR } from "../../../harness/record/fibre.ts";
import { createRunFolder } from "../../../harness/record/run-folder.ts";
import { sweepAtExit } from "../../../harness/record/secret-sweep.ts";
import type { Micros } from "../../../harness/record/types.ts";
import { type ClusterSpec, isReal, type RealRig, type Rig } from "../../../harness/rig/rig.ts";
import { HarnessError, messageOf } from "../../../harness/support/errors.ts";
import { levelOf, startSystem, systemOf } from "../../../harness/systems/registry.ts";
import {
  lockDataFolder,
  storedVmCount,
  storedVolume,
} from "../../../harness/vm/real/stored-data.ts";
import { indexOfVm } from "../../../harness/vm/vm-view.ts";
import { vmNamesOf } from "../../../harness/vm/vms.ts";
import { STALE_LAG_MS } from "../../../node/core/dr/site.ts";
import { invariant } from "../../../node/core/invariant.ts";
import { plainHosts } from "../../../reports/trace/columns.ts";
import { faultsOf } from "../../faults/custom.ts";
import { parseOptions } from "../../plan/problems.ts";
import type { SiteOptions } from "../../plan/sites.ts";
import { type Level, selectSystem } from "../../plan/system.ts";
import { parseClusterSpec } from "../../plan/topology.ts";
import { vmEntries } from "../../plan/vms.ts";
import { describeHosts, isServed } from "../../run/steps/converge.ts";
import { redundantWithinMs } from "../../run/steps/spans.ts";
import { liveApplicationOf } from "./application.ts";
import { checkName, clusterFolder, noteStarting, refuseTaken } from "./control/cluster-file.ts";
import { keepLogs } from "./logs.ts";
import { patienceFor } from "./patience.ts";
import { distanceToKeep, keepDistance, restartIn, wasRunning } from "./restart.ts";
import { ClusterService, type ServiceOptions } from "./service.ts";

export interface UpOptions extends PoolFlags, VmFlags, SiteOptions {
  readonly name: string;
  readonly level: Level;
  readonly system?: string | undefined;
  readonly option?: Readonly<Record<string, string>> | undefined;
  readonly guest?: string | undefined;
  /** The path of a loaded request file, whose write the cluster sends to measure downtime. */
  readonly requestFile?: string | undefined;
  readonly quorum: "one" | "two" | "none";
  readonly sites?: "one" | "two";
  readonly preferred: "a" | "b";
  /** Without a quorum service: only the preferred host goes on alone, or both do. */
  readonly peerLoss: "preferred" | "continue";
  /** At Level 3: what a reply waits for, and what happens if the two copies of the VM differ. */
  readonly release: ClusterSpec["release"];
  readonly mismatch: ClusterSpec["mismatch"];
  readonly data?: string;
  readonly port?: number;
  /** This process is the `controller` container of Faultline's docker-compose.yml. */
  readonly controller: boolean;
  readonly out: string;
}

export interface UpEnvironment {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
  readonly onProgress: (message: string) => void;
  readonly onError: (message: string) => void;
}

type Use = (service: ClusterService, spec: ClusterSpec) => Promise<void>;

const STATUS_HINT = "`faultline status` shows why, and what to run.";
const POOL_HINT = "Start the pool's containers with `docker compose --profile pool up -d --wait`.";
const HEALTH_POLL_MS = 100;
/** Most clusters are redundant this soon after they serve, and then take no command before. */
const USUAL_CATCH_UP_US = 3_000_000;
const SEEDS = 1_000_000;

/**
 * Runs a cluster for the duration of `use`, which is skipped if the start is interrupted. A
 * change to or from Level 1 restarts the cluster and calls `use` again.
 *
 * @throws HarnessError CLUSTER_EXISTS or BAD_SCENARIO before anything is started
 */
export async function withCluster(
  options: UpOptions,
  host: UpEnvironment,
  use: Use,
): Promise<void> {
  if (options.controller && options.distance === undefined && options.rtt === undefined) {
    const distance = distanceToKeep(host.env["FAULTLINE_DISTANCE"]);
    return withCluster({ ...options, distance }, host, (service, spec) => {
      keepDistance(distance);
      return use(service, spec);
    });
  }
  if (options.data === undefined) return runAtEachLevel(options, host, use);
  requirePosix();
  const folder = resolve(host.cwd, options.data);
  const unlock = await lockDataFolder(folder);
  const stored = storedVmCount(folder);
  if (options.level !== 1 && stored > Number(options.vms ?? 1))
    host.onProgress(`${options.data} holds ${stored} VMs: use --vms ${stored} to start them all`);
  return runAtEachLevel(options, host, use).finally(unlock);
}

/** One start of the cluster. A restart keeps the data folder and the addresses. */
interface Start extends UpOptions {
  readonly number?: number;
}

async function runAtEachLevel(options: UpOptions, host: UpEnvironment, use: Use): Promise<void> {
  if (
    options.level !== 1 &&
    !options.controller &&
    Object.keys(poolOptionsOf(options)).length > 0
  ) {
    host.onProgress("starting a pair: the pool's flags apply only at --level 1");
  }
  for (let start: Start = options; ; ) {
    const next = await runAnnounced(start, host, use);
    if (next === null || host.signal.aborted) return;
    try {
      const migration = systemOf(specOf(next.level === 1 ? next : start, 0)).vms?.migration;
      const backup = migration?.moveData(next.data, next.level, specOf(next, 0));
      host.onProgress(`restarting at Level ${next.level}; the old disks are in ${backup}`);
      start = next;
    } catch (error: unknown) {
      host.onError(`cannot move the data, restarting at Level ${start.level}: ${messageOf(error)}`);
      start = { ...next, level: start.level };
    }
  }
}

function specOf(options: UpOptions, seed: number): ClusterSpec {
  const { level, guest } = options;
  const own = { ...(level === 1 ? poolOptionsOf(options) : {}), ...options.option };
  const system = selectSystem({ seed, level, system: options.system, options: own, guest });
  const given = { ...options, ...vmFieldsOf(options) };
  const patience = patienceFor(parseClusterSpec(given, system), given);
  return parseClusterSpec({ ...given, ...patience }, system);
}

/** The guest's data must fit in its memory, so a level change keeps the memory size. */
function requireSameVm(options: UpOptions, level: Level): void {
  const pool = specOf({ ...options, level: 1 }, 0);
  systemOf(pool).vms?.migration?.requireSameVm(pool, specOf({ ...options, level }, 0));
}

/** Runs a cluster. Until it is up, other commands show its latest progress. */
function runAnnounced(
  options: Start,
  host: UpEnvironment,
  use: Use,
): ReturnType<typeof runCluster> {
  const { name } = options;
  const folder = clusterFolder(resolve(host.cwd, options.out));
  checkName(name);
  refuseTaken(folder, name);
  // Bad options are refused before anything is written.
  specOf(options, 0);
  noteStarting(folder, name, "its processes are being launched");
  let isStarting = true;
  const onProgress = (line: string): void => {
    if (isStarting) noteStarting(folder, name, line);
    host.onProgress(line);
  };
  const endStart = (): void => {
    if (isStarting) noteStarting(folder, name, null);
    isStarting = false;
  };
  const useOnceUp: Use = (service, spec) => {
    endStart();
    return use(service, spec);
  };
  return runCluster(options, { ...host, onProgress }, useOnceUp).finally(endStart);
}

/** @returns the next start, if a level change stopped the cluster */
async function runCluster(
  options: Start,
  host: UpEnvironment,
  use: Use,
): Promise<(Start & { readonly data: string }) | null> {
  const { name, controller, data, port, number } = options;
  const { cwd, env, signal, onProgress, onError } = host;
  const root = resolve(cwd, options.out);
  const folder = clusterFolder(root);
  // A restarted controller must write the same process files, or the hosts would restart too.
  const seed = controller ? 1 : randomInt(SEEDS);
  const stored = data === undefined ? {} : storedVolume(resolve(cwd, data), options);
  const spec = { ...specOf(options, seed), ...stored };
  const scenario = `up/${name}`;
  const { path: runDir } = createRunFolder({ root, startedAt: new Date(), scenario, seed });
  sweepAtExit(runDir);
  const bed = { runDir, scenario, env, signal, isKept: true, mayBreakDisks: true, onProgress };
  const dataDir = data === undefined ? join(runDir, "disks") : resolve(cwd, data);
  const keptIn = data === undefined ? undefined : dataDir;
  const isRestart = controller && (await wasRunning());
  const place = { ...bed, dataDir: keptIn, port, number };
  const starting = startSystem(controller ? "compose" : "local", spec, place);
  const rig = await starting.catch((error: unknown) => {
    if (signal.aborted) return null;
    throw error;
  });
  if (rig === null) return null;
  invariant(isReal(rig), "a live cluster consists of real processes");
  let next: (Start & { readonly data: string }) | null = null;
  const planRestart = (level: Level): void => {
    requireSameVm(options, level);
    next = { ...options, level, data: dataDir, number: rig.real.number };
  };
  const closeLogs = keepLogs(rig, runDir);
  try {
    const deadline = rig.now() + 1_000 * redundantWithinMs(spec);
    await untilCommandsAreDue(rig, signal, deadline);
    if (signal.aborted) return null;
    // Starting hosts answer pings late, so the first calibration can leave the links too short.
    await rig.real.calibrate();
    const service = await ClusterService.open(rig, {
      ...describe(rig, spec, options, env),
      name,
      folder,
      planRestart: controller || systemOf(spec).vms === undefined ? undefined : planRestart,
      dataDir: controller ? undefined : dataDir,
      keptIn,
      onError,
    });
    if (isRestart) recordRestart(service);
    await untilUp(service, options, host, deadline)
      .then((isUp) => (isUp ? use(service, spec) : undefined))
      .finally(() => service.close());
    return next;
  } finally {
    const left = await rig.teardown();
    closeLogs();
    if (left.length > 0) onError(`could not stop: ${left.join("; ")}`);
  }
}

/** What the service needs to know of the cluster, beyond its rig. */
function describe(
  rig: RealRig,
  spec: ClusterSpec,
  { routeFactor, distance, requestFile }: UpOptions,
  env: UpEnvironment["env"],
): Omit<ServiceOptions, "name" | "folder" | "onError"> {
  return {
    level: levelOf(spec),
    project: env["FAULTLINE_PROJECT"] || undefined,
    known: faultsOf(spec),
    routeFactor: Number(routeFactor ?? ROUTE_FACTOR.default),
    unit: /k/i.test(String(distance)) ? "km" : "mi",
    guest: configuredGuestOf(spec),
    application: liveApplicationOf(rig, spec, requestFile, env),
  };
}

function recordRestart(service: ClusterService): void {
  const { rig, incidents } = service;
  for (const { vm, redundant } of service.status().vms ?? []) {
    const incident = restartIn({
      vm,
      events: rig.events(),
      now: rig.now(),
      isRedundant: redundant,
    });
    if (incident !== undefined) incidents.add(incident);
  }
}

const isSettled = (rig: Rig): boolean => rig.isRedundant() || isDegraded(rig);

/** A cluster that serves must take commands, however long its copies need to catch up. */
async function untilCommandsAreDue(rig: Rig, signal: AbortSignal, deadline: Micros): Promise<void> {
  const isOver = (): boolean => signal.aborted || isSettled(rig);
  if (await rig.waitFor(() => isOver() || isServed(rig), deadline))
    await rig.waitFor(isOver, rig.now() + USUAL_CATCH_UP_US);
}

/** Waits for redundancy, but not for a stored backlog of the recovery site. False if stopped. */
async function untilUp(
  service: ClusterService,
  { level, controller }: UpOptions,
  { signal, onProgress }: UpEnvironment,
  deadline: Micros,
): Promise<boolean> {
  const { rig } = service;
  const isStopped = (): boolean => signal.aborted || service.isStopped;
  const hasBacklog = (): boolean => {
    const dr = rig.drStatus?.();
    return dr?.isLagLowerBound === true && (dr.lagMs ?? 0) > STALE_LAG_MS && isServed(rig);
  };
  const isOver = (): boolean => isStopped() || isSettled(rig) || hasBacklog();
  if (!isOver() && isServed(rig))
    onProgress("serving, and waiting for redundancy: `faultline status` shows the progress");
  const hint = level === 1 && controller ? POOL_HINT : STATUS_HINT;
  if (!(await rig.waitFor(isOver, deadline)))
    onProgress(`not redundant: ${plainHosts(describeHosts(rig))}. ${hint}`);
  if (isServed(rig)) await service.incidents.untilChecked(isStopped);
  if (controller) reportHealthOnceServed(rig);
  return !isStopped();
}

/** The cluster serves but a host is down or unreachable, so waiting for redundancy is pointless. */
function isDegraded(rig: Rig): boolean {
  const hasLostContainer = rig.unreachable?.().some(({ silentMs }) => silentMs === null) ?? false;
  return isServed(rig) && (hasLostContainer || rig.hosts().some(({ alive }) => !alive));
}

function reportHealthOnceServed(rig: Rig): void {
  if (isServed(rig)) writeFileSync(HEALTH_FILE, "");
  else setTimeout(reportHealthOnceServed, HEALTH_POLL_MS, rig).unref();
}

export interface PoolFlags {
  readonly hosts?: string;
  readonly hostMemory?: string;
  readonly tolerate?: string;
  /** `high:8,normal`: each VM's priority and, optionally, its memory in MiB. */
  readonly poolVms?: string;
}

function poolOptionsOf(flags: PoolFlags): Readonly<Record<string, unknown>> {
  const { hosts, hostMemory: hostMemoryMiB, tolerate, poolVms } = flags;
  const vms = poolVms?.split(",").map((vm) => {
    const [priority, memoryMiB] = vm.trim().split(/:(.*)/);
    return { priority, memoryMiB };
  });
  const options = Object.entries({ hosts, hostMemoryMiB, tolerate, vms });
  return Object.fromEntries(options.filter(([, value]) => value !== undefined));
}

export interface VmFlags {
  readonly vms?: string;
  /** `vm2,vm3`, or `all`. */
  readonly unprotected?: string;
  /** `b.memoryMiB=8,b.processor=arm64` */
  readonly hardware?: string;
}

/** @throws HarnessError BAD_SCENARIO */
export function vmFieldsOf({ vms, unprotected, hardware }: VmFlags): object {
  return {
    ...(unprotected === undefined ? {} : { vms: withUnprotected(vms, unprotected) }),
    ...(hardware === undefined ? {} : { hardware: hardwareOf(hardware) }),
  };
}

function withUnprotected(count: string | undefined, names: string): readonly object[] {
  const vms = vmNamesOf(parseOptions(v.object(vmEntries), { vms: count }, "Write --vms 3."));
  const chosen = (names === "all" ? vms : names.split(",")).map((vm) =>
    indexOfVm(vm.trim(), { vms }),
  );
  return vms.map((_, index) => ({ protected: !chosen.includes(index) }));
}

function hardwareOf(settings: string): object {
  const hosts: Record<string, object> = {};
  for (const setting of settings.split(",")) {
    const [, host, field, value] = /^([ab])\.([a-zA-Z]+)=(.+)$/.exec(setting.trim()) ?? [];
    if (host === undefined || field === undefined) {
      throw new HarnessError("BAD_SCENARIO", `--hardware cannot read ${JSON.stringify(setting)}`, {
        hint: "Write b.memoryMiB=8,b.diskMiB=128,b.processor=arm64.",
      });
    }
    hosts[host] = { ...hosts[host], [field]: value };
  }
  return hosts;
}
