/**
 * Access to a simulated pair's disks, clocks and quorum stores, for faults and audits. sim-rig.ts
 * adds these methods to the object that faults act on.
 */

import { isDeepStrictEqual } from "node:util";
import { invariant } from "../../../../node/core/invariant.ts";
import type { QuorumRecord } from "../../../../node/core/quorum/messages.ts";
import type { SimBed } from "../../../bed/sim/sim-bed.ts";
import type { SparseBytes } from "../../../bed/sim/sparse-bytes.ts";
import type { Disks, Hardware, SavedDisk } from "../../../rig/bed.ts";
import { requireDiskFree } from "../../../rig/targets.ts";
import { type Cluster, hostOf } from "./cluster.ts";
import type { SimHost } from "./sim-host.ts";

export function simDisksOf(bed: SimBed, cluster: Cluster): Disks {
  const images = new Map<SavedDisk, readonly SparseBytes[]>();
  return {
    disks: (vm) => cluster.topology.hosts.map((name) => hostOf(cluster, name, vm).disk()),
    async saveDisk(name) {
      const saved: SavedDisk = { host: name, at: bed.now() };
      const files = partsOf(cluster, name).map((host) => host.rawDisk().save());
      images.set(saved, files);
      return saved;
    },
    async replaceDisk(name, by, vm) {
      const host = hostOf(cluster, name, vm);
      const files = by === null ? null : images.get(by);
      invariant(files !== undefined, "an image is put back into the run that it was made in");
      requireDiskFree(name, host.isAlive());
      return partsOf(cluster, name)
        .map((part, index) =>
          vm === undefined || part === host ? part.replaceDisk(files?.[index] ?? null) : 0,
        )
        .reduce((sum, blocks) => sum + blocks, 0);
    },
    giveUsedDisk: (name, blocks) => hostOf(cluster, name).giveUsedDisk(blocks),
    async eraseDisk(name, { offset, length }, vm) {
      const host = hostOf(cluster, name, vm);
      if (host.isAlive() && length !== null) return host.rawDisk().erase(offset, length);
      const bytes = host.rawDisk().save();
      if (length === null) bytes.truncate(offset);
      else bytes.write(offset, new Uint8Array(length));
      host.replaceDisk(bytes);
    },
    async rotDisk(name, offsets, vm) {
      hostOf(cluster, name, vm).rawDisk().rot(offsets);
      return bed.now();
    },
    brokenDisks: {
      async set(name, fault) {
        // The offsets of a misdirected write refer to the first VM's file.
        const hit = fault.kind === "misdirected" ? [hostOf(cluster, name)] : partsOf(cluster, name);
        for (const host of hit) host.rawDisk().setFault(fault);
        return bed.now();
      },
      /** Counts the disk calls that the fault has hit, as evidence that it took effect. */
      bitten: (name) =>
        partsOf(cluster, name).reduce((sum, host) => sum + host.rawDisk().bitten(), 0),
    },
  };
}

export function simHardwareOf(bed: SimBed, cluster: Cluster): Hardware {
  const backups = new Map<SavedDisk, readonly QuorumRecord[]>();
  return {
    async setClock(name, fault) {
      for (const { clock } of partsOf(cluster, name)) clock.setFault(fault, bed.now());
      return bed.now();
    },
    clockError: (name) => hostOf(cluster, name).clock.lastError(),
    async swapDisk(name) {
      for (const host of partsOf(cluster, name)) host.rawDisk().swap();
    },
    async saveStore(name) {
      const backup: SavedDisk = { host: name, at: bed.now() };
      backups.set(backup, cluster.services.get(name)?.durable() ?? []);
      return backup;
    },
    async restoreStore(backup) {
      const service = cluster.services.get(backup.host);
      const records = backups.get(backup);
      invariant(service !== undefined && records !== undefined, "the backup is of this run");
      const isChanged = !isDeepStrictEqual(service.durable(), records);
      service.restore(records);
      return isChanged;
    },
  };
}

/** Every VM's part of a host. */
function partsOf(cluster: Cluster, name: string): readonly SimHost[] {
  return cluster.vms.map(({ world }) => hostOf(cluster, name, world.vm));
}
