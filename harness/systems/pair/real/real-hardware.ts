/**
 * Gives faults and audits access to the disk files, clocks and quorum stores of a pair of real
 * processes. real-rig.ts adds these methods to the object that faults act on. An image is a
 * snapshot of a disk file.
 */
import {
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { HardwareFaults } from "../../../../node/core/faults/hardware.ts";
import { invariant } from "../../../../node/core/invariant.ts";
import { EXIT } from "../../../../node/wire/control.ts";
import { blankDisk, eraseRange, flipBits, openFileDisk } from "../../../bed/local/file-disk.ts";
import type { Micros } from "../../../record/types.ts";
import type { BrokenDisks, Disks, Hardware, SavedDisk } from "../../../rig/bed.ts";
import { noHost, requireDiskFree } from "../../../rig/targets.ts";
import type { Asked } from "../../../vm/real/control-client.ts";
import type { Nodes } from "../../../vm/real/nodes.ts";
import { diskFileOf } from "../../../vm/real/run-files.ts";
import { copySparse, countDifferent } from "./disk-copy.ts";

export const REQUEST_DEADLINE_MS = 2_000;
/**
 * The gap between the snapshots of a host's VMs, in which it can send heartbeats. One long pause
 * for all its VMs would cause a failover.
 */
const BETWEEN_IMAGES_US = 50_000;
const QUICK_BYTES_MAX = 256 * 2 ** 20;

/** Paths of a host's images, by VM. */
type Images = ReadonlyMap<string, string>;

export function realDisksOf(nodes: Nodes): Disks {
  const { bed } = nodes;
  const { vms, topology } = bed.plan;
  const saved = new Map<SavedDisk, Images>();
  let count = 0;
  const newImage = (host: string): string => {
    count += 1;
    mkdirSync(bed.real.privateDir, { recursive: true, mode: 0o700 });
    return join(bed.real.privateDir, `${host}.image-${count}`);
  };
  return {
    brokenDisks: brokenDisksOf(nodes),
    disks: (vm) =>
      topology.hosts.map((host) => {
        const path = diskOf(nodes, host, vm);
        // A blank disk has no file before its host starts on it.
        return existsSync(path) || bed.alive(host) ? openFileDisk(host, path) : blankDisk(host);
      }),
    isSlowToSave: (host) =>
      512 * (statSync(diskOf(nodes, host, undefined), { throwIfNoEntry: false })?.blocks ?? 0) >
      QUICK_BYTES_MAX,
    async saveDisk(host) {
      bed.throwIfBroken();
      const disk: SavedDisk = { host, at: bed.now() };
      const images = new Map(vms.map((vm) => [vm, newImage(host)]));
      await copyDisk(nodes, host, images);
      saved.set(disk, images);
      return disk;
    },
    async replaceDisk(host, by, only) {
      bed.throwIfBroken();
      const images = by === null ? null : saved.get(by);
      invariant(images !== undefined, "an image is put back into the run that it was made in");
      const paths = (only === undefined ? vms : [only]).map(
        (vm) => [diskOf(nodes, host, vm), images?.get(vm) ?? null] as const,
      );
      requireDiskFree(host, bed.alive(host));
      let changed = 0;
      for (const [path, image] of paths) changed += await replaceFile(path, image);
      return changed;
    },
    async eraseDisk(host, range, vm) {
      bed.throwIfBroken();
      eraseRange(diskOf(nodes, host, vm), range.offset, range.length);
    },
    async rotDisk(host, offsets, vm) {
      bed.throwIfBroken();
      const at = bed.now();
      flipBits(diskOf(nodes, host, vm), offsets);
      return at;
    },
  };
}

/** Pauses the host, so that each copy falls between two writes, as after a power loss. */
async function copyDisk(nodes: Nodes, host: string, images: Images): Promise<void> {
  const { bed } = nodes;
  const isRunning = bed.alive(host) && !bed.isPaused(host);
  for (const [vm, image] of images) {
    const path = diskOf(nodes, host, vm);
    if (vm !== bed.plan.vms[0]) await bed.until(bed.now() + BETWEEN_IMAGES_US);
    if (isRunning) await bed.processes.pause(host, () => undefined);
    try {
      await copySparse(path, image);
    } finally {
      if (isRunning) await bed.resume(host);
    }
  }
}

/** Returns the number of blocks that changed. A null image leaves no file. */
async function replaceFile(path: string, image: string | null): Promise<number> {
  const changed = await countDifferent(existsSync(path) ? path : null, image);
  rmSync(path, { force: true });
  if (image !== null) await copySparse(image, path);
  return changed;
}

export function diskOf({ files, bed }: Nodes, host: string, vm: string | undefined): string {
  const first = files.disks.get(host);
  if (first === undefined) throw noHost(host, bed.plan.topology);
  return diskFileOf(first, vm);
}

function brokenDisksOf(nodes: Nodes): BrokenDisks {
  return {
    set: (host, disk) => setFaults(nodes, host, { disk }),
    /** Counts the disk calls that the fault has hit, as evidence that it took effect. */
    bitten(host) {
      // A host that cannot open its disk exits before it can report the failed call.
      const failedStarts = nodes.bed
        .exits()
        .filter(({ process, status }) => process === host && status === EXIT.diskFailed);
      return nodes.hardware.effectOn(host).diskCalls + failedStarts.length;
    },
  };
}

export function realHardwareOf(nodes: Nodes): Hardware {
  /** Null: the service had no store yet. */
  const backups = new Map<SavedDisk, string | null>();
  const storeOf = (service: string): { readonly path: string; readonly text: string | null } => {
    const path = nodes.files.stores.get(service);
    invariant(path !== undefined, "a quorum service has a store");
    return { path, text: existsSync(path) ? readFileSync(path, "utf8") : null };
  };
  return {
    setClock: (host, clock) => setFaults(nodes, host, { clock }),
    clockError: (host) => nodes.hardware.effectOn(host),
    async swapDisk(host) {
      await nodes.bed.processes.whenReady(host);
      await send(nodes, host, { kind: "swap-disk" });
    },
    async saveStore(service) {
      const backup: SavedDisk = { host: service, at: nodes.bed.now() };
      backups.set(backup, storeOf(service).text);
      return backup;
    },
    async restoreStore(backup) {
      const saved = backups.get(backup);
      invariant(saved !== undefined, "the backup is of this run");
      const { path, text } = storeOf(backup.host);
      if (saved === null) rmSync(path, { force: true });
      else {
        writeFileSync(`${path}.new`, saved, { mode: 0o600, flush: true });
        renameSync(`${path}.new`, path);
      }
      return saved !== text;
    },
  };
}

async function setFaults(
  nodes: Nodes,
  host: string,
  change: Partial<HardwareFaults>,
): Promise<Micros> {
  const { bed, hardware } = nodes;
  await bed.processes.whenReady(host);
  const at = bed.now();
  hardware.change(host, change);
  await send(nodes, host, { kind: "hardware", faults: hardware.faultsOf(host) });
  return at;
}

async function send(nodes: Nodes, host: string, request: Asked): Promise<void> {
  if (!nodes.bed.alive(host)) return;
  const answered = nodes.ask(host, request, REQUEST_DEADLINE_MS);
  // A paused host reads the request when it resumes, so its reply may time out.
  if (nodes.bed.isPaused(host)) answered.catch(() => undefined);
  else await answered;
}
