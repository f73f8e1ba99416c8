/**
 * Puts the volumes of a compose file's services on the adapters' simulated disks, so that they can
 * lose power or fill up. Only the services that a plan's disk faults name get them, one disk a volume.
 *
 *     disk process ── loop device ── ext4 ─┬─ the disk's own mount, which the harness uses
 *                                          └─ Docker's mount, while a container runs
 *
 * The two mounts share one page cache. A kill therefore loses nothing, and a power loss drops both.
 * Docker fills a new volume from the image, as it does an ordinary one.
 */

import { mkdirSync, rmSync, symlinkSync } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { ContainerBed } from "../../../bed/containers/bed.ts";
import type { Rewriting } from "../../../bed/containers/engine/rewrite.ts";
import { withSystemFolders } from "../../../bed/process/mount-tools.ts";
import type { Stack } from "../../../docker/file/stack.ts";
import { type DeviceVolume, deviceOptions } from "../../../docker/isolation.ts";
import type { Micros } from "../../../record/types.ts";
import type { StartContext } from "../../../rig/definition.ts";
import type { FilledVolumes } from "../../../rig/system.ts";
import { holdLastFlush } from "../../../servers/adapter/devices/devices.ts";
import { NodeDisk } from "../../../servers/adapter/devices/node-disk.ts";
import { HarnessError } from "../../../support/errors.ts";
import { nodesHitBy } from "./choice.ts";
import { type Filler, fill, syncFileSystem, untilFilesStopGrowing } from "./fill.ts";
import { imageVolumesOf, type WritableVolume, writableVolumes } from "./mounts.ts";
import { deviceNumberOf, killProcessesOf, mountedDevicesOf } from "./processes.ts";

/** Time for Docker to send a signal on a busy machine. */
const SIGNAL_WITHIN_US = 30_000_000;

interface Volume extends WritableVolume {
  readonly disk: NodeDisk;
  /** The link that Docker mounts. It leads to another loop device after each power loss. */
  readonly device: string;
}

export class Volumes {
  /** The plan has disk faults. */
  readonly isUsed: boolean;
  readonly #bed: ContainerBed;
  readonly #stack: Stack;
  readonly #seed: number;
  readonly #context: StartContext;
  readonly #path: string;
  readonly #volumes: Volume[] = [];
  readonly #fillers: Filler[] = [];
  #isClosed = false;

  constructor(bed: ContainerBed, stack: Stack, seed: number, context: StartContext) {
    this.isUsed = (context.diskSteps ?? []).length > 0;
    this.#bed = bed;
    this.#stack = stack;
    this.#seed = seed;
    this.#context = context;
    this.#path = withSystemFolders(context.env["PATH"]);
  }

  /** Starts the disks, for `bringUp`. @throws HarnessError NO_VOLUME, NO_VOLUME_DISK */
  async provide(rewriting: Rewriting): Promise<readonly DeviceVolume[]> {
    const { diskSteps = [] } = this.#context;
    const hit = new Set(diskSteps.flatMap(({ on }) => nodesHitBy(on, this.#stack)));
    const targets = new Map([...hit].map((node) => [node, [] as readonly string[]]));
    for (const node of hit)
      targets.set(node, await imageVolumesOf(node, this.#bed.project, rewriting));
    const found = writableVolumes(this.#stack.nodes, rewriting.copies, targets);
    for (const { on } of diskSteps) requireSome(found, this.#namesIn(on));
    if (this.#isClosed) return [];
    for (const volume of found) this.#volumes.push(this.#startDisk(volume));
    await Promise.all(this.#volumes.map(linkDevice));
    for (const { device } of this.#volumes.slice(0, 1))
      await this.#tryMount(device, rewriting.image);
    return this.#volumes;
  }

  /** Call it once the jobs have ended. @throws HarnessError NO_VOLUME_DISK */
  requireOwnVolumes(): void {
    for (const { fault, on } of this.#context.diskSteps ?? [])
      if (fault === "cut-power") this.#poweredBy(this.#namesIn(on));
  }

  /** Makes the files so far durable, as they would be in a stack that has run for a while. */
  async sync(): Promise<void> {
    for (const { disk } of this.#volumes)
      await syncFileSystem((await disk.paths()).folder, this.#path);
  }

  async cutPower(names: readonly string[]): Promise<Micros> {
    const bed = this.#bed;
    const volumes = this.#poweredBy(names);
    const disks = volumes.map(({ disk }) => disk);
    const running = names
      .map((name) => bed.containers.of(name))
      .filter(({ isRunning }) => isRunning);
    await this.#requireMounted(volumes);
    await holdLastFlush(disks, running.length === 0 ? [] : disks);
    const at = bed.now();
    const signals = running.map((container) => container.signals);
    const killing = bed.kill(...names);
    killing.catch(() => undefined);
    // Only after Docker's own signal does no restart policy act.
    const isSignalled = (): boolean =>
      running.every((one, index) => !one.isRunning || one.signals > (signals[index] ?? 0));
    try {
      await bed.waitFor(isSignalled, at + SIGNAL_WITHIN_US);
    } finally {
      // A cut disk completes flushes without effect, so a process that lived on could acknowledge them.
      for (const { id } of running) killProcessesOf(id);
      await Promise.all(disks.map((disk) => disk.cut()));
    }
    await Promise.all([killing, ...volumes.map(linkDevice)]);
    bed.report("power-lost", { volumes: volumes.map(({ path }) => path) });
    return killing;
  }

  async fill(names: readonly string[]): Promise<FilledVolumes> {
    const bed = this.#bed;
    const own = requireSome(this.#volumes, names);
    await this.#requireMounted(own);
    const users = own.flatMap(({ users }) => users).filter((user) => bed.alive(user));
    const folders = await Promise.all(own.map(async ({ disk }) => (await disk.paths()).folder));
    const { at, end } = bed.beginDiskFault([...new Set(users)]);
    const fillers = await Promise.all(folders.map((folder) => fill(folder, this.#path)));
    this.#fillers.push(...fillers);
    await untilFilesStopGrowing(folders, () => this.#context.signal?.aborted === true);
    return {
      at,
      volumes: own.map(({ path }, index) => ({ path, isFull: fillers[index]?.isFull === true })),
      async free() {
        await Promise.all(fillers.map((filler) => filler.free()));
        await end();
      },
    };
  }

  /** Call it once the containers are gone. Names what is left. */
  async close(): Promise<readonly string[]> {
    this.#isClosed = true;
    await Promise.allSettled(this.#fillers.map((filler) => filler.free()));
    return (await Promise.all(this.#volumes.map(({ disk }) => disk.close()))).flat();
  }

  #namesIn(on: string): readonly string[] {
    return nodesHitBy(on, this.#stack).map(({ name }) => name);
  }

  /** A volume that another running service uses keeps its power: that service would get I/O errors. */
  #poweredBy(names: readonly string[]): readonly Volume[] {
    const own = requireSome(this.#volumes, names);
    const { containers } = this.#bed;
    const isOther = (user: string): boolean =>
      !names.includes(user) && !containers.of(user).isFinished;
    const unshared = own.filter(({ users }) => !users.some(isOther));
    if (unshared.length > 0) return unshared;
    const others = [...new Set(own.flatMap(({ users }) => users.filter(isOther)))];
    const message = `${names.join(", ")} shares its volumes with ${others.join(", ")}`;
    const hint = `In a scenario, cut-power can hit them together: \`on: "${[...names, ...others].join()}"\`.`;
    throw new HarnessError("NO_VOLUME_DISK", message, { hint });
  }

  #startDisk(volume: WritableVolume): Volume {
    const bed = this.#bed;
    const name = `disk${this.#volumes.length}`;
    const dir = join(bed.project.folder, name);
    const [user = ""] = volume.users;
    mkdirSync(dir);
    const disk = new NodeDisk({
      name,
      dir,
      isUnprivileged: false,
      isBare: true,
      tearSeed: this.#seed,
      // The relay would have to run inside the container.
      relaysNames: false,
      onTorn: (changes) => bed.report("torn", { process: user, changes }),
      path: this.#path,
      logFile: join(bed.real.runDir, `${user}.${name}.log`),
      onError: (error) => bed.breakBy(error),
    });
    return { ...volume, disk, device: `${dir}.device` };
  }

  /** An engine without root, in a VM or in another PID namespace cannot follow the link. */
  async #tryMount(device: string, image: string): Promise<void> {
    const { project } = this.#bed;
    const options = Object.entries(deviceOptions(device)).map(
      ([key, value]) => `"volume-opt=${key}=${value.replaceAll('"', '""')}"`,
    );
    const mount = ["type=volume", `source=${project.name}_trial`, "target=/trial", ...options];
    const { isOk, all } = await project.attempt([
      "docker",
      ...["run", "--rm", `--name=${project.name}_trial`, "--network=none", "--entrypoint=test"],
      ...[`--mount=${mount.join()}`, image, "-d", "/trial"],
    ]);
    if (isOk) return;
    const message = "the Docker engine cannot mount a loop device of this machine";
    const hint = `It must run as root on this kernel, not in a VM or a container. Docker printed:${project.excerpt(all, 2)}`;
    throw new HarnessError("NO_VOLUME_DISK", message, { hint });
  }

  /** A fault of a disk that a service does not use would prove nothing. */
  async #requireMounted(volumes: readonly Volume[]): Promise<void> {
    for (const { disk, users, path } of volumes) {
      const { dev } = await stat((await disk.paths()).folder, { bigint: true });
      const running = users
        .map((user) => this.#bed.containers.of(user))
        .filter((one) => one.isRunning);
      const mounts = running.map(({ id }) => mountedDevicesOf(id));
      if (running.length === 0 || mounts.some((devices) => devices?.has(deviceNumberOf(dev))))
        continue;
      const message = `no process of ${users.join(", ")} is seen to have ${path} on the simulated disk`;
      const hint = "The containers must run on this kernel, with Docker's default runtime.";
      throw new HarnessError("NO_VOLUME_DISK", message, { hint });
    }
  }
}

/** The volumes of these nodes. @throws HarnessError NO_VOLUME if there is none */
function requireSome<One extends WritableVolume>(
  volumes: readonly One[],
  names: readonly string[],
): readonly One[] {
  const own = volumes.filter(({ users }) => users.some((user) => names.includes(user)));
  if (own.length > 0) return own;
  const hint = "Give its data folder a volume, or use restart-host for a kill.";
  throw new HarnessError("NO_VOLUME", `${names.join(", ")} has no volume`, { hint });
}

async function linkDevice({ disk, device }: Volume): Promise<void> {
  const paths = await disk.paths();
  rmSync(device, { force: true });
  symlinkSync(paths.device, device);
}
