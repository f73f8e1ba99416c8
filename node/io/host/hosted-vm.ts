/**
 * Assembles one VM on a real host from four parts: its disk file, its machine (the running guest),
 * its core (the protocol state machine) and the driver that performs the core's I/O.
 * host-process.ts calls `hostVm` once for each VM, and starts the drivers when its addresses are
 * bound.
 */

import type { Reservations } from "../../core/admission/reservations.ts";
import { GUEST_VOLUME } from "../../core/dr/copy.ts";
import { withDisasterRecovery } from "../../core/dr/host/dr-host.ts";
import { createHost, type HostCore } from "../../core/pair/host/host.ts";
import { contentsOfDisk, HostVolumes } from "../../native/host-volumes.ts";
import type { MachineClient } from "../../ports/machine-client.ts";
import type { HostFile, VmFile } from "../../ports/process-file.ts";
import type { RoleOptions } from "../shared/control/running-process.ts";
import type { FileDevice } from "../shared/disk/file-device.ts";
import { type HostDisk, openHostDisk } from "../shared/disk/host-disk.ts";
import type { HostHardware } from "../shared/disk/host-hardware.ts";
import { createMachine, type MachineDevices } from "../shared/machine/machines.ts";
import { RouteLeases } from "../shared/machine/route-leases.ts";
import { recordCleanStop, wasStoppedCleanly } from "./clean-stop.ts";
import { configOf } from "./host-config.ts";
import { createHostDriver, type HostDriver, type SteppedCore } from "./host-driver.ts";
import type { HostLinks } from "./host-links.ts";
import { ReportingCore } from "./reporting-core.ts";
import { createSaver } from "./saved-blocks.ts";
import { WanLinks } from "./wan-links.ts";

export interface Hosted {
  readonly vm: string;
  readonly peer: string;
  readonly core: ReportingCore;
  readonly device: FileDevice;
  readonly disk: HostDisk;
  readonly machine: MachineClient;
  readonly driver: HostDriver;
  /** Call this just before a requested exit. */
  beforeExit(): void;
}

interface HostingOptions extends RoleOptions<HostFile> {
  readonly hardware: HostHardware;
  readonly links: HostLinks;
  readonly reservations: Reservations;
}

export async function hostVm(vmFile: VmFile, options: HostingOptions): Promise<Hosted> {
  const { file, links, reporter, fatal } = options;
  const { vm, volumes, guest, memoryPages, diskFile = file.diskFile } = vmFile;
  const device = options.hardware.openDisk(diskFile, file.destageSeed + file.vms.indexOf(vmFile));
  const owner = { cluster: file.cluster, host: file.host, vm, volumes };
  const disk = await openHostDisk(device, owner, (page) => wasStoppedCleanly(diskFile, page));
  const dispatch: HostDriver["dispatch"] = (input) => driver.dispatch(input);
  const reads: HostVolumes = new HostVolumes(
    dispatch,
    contentsOfDisk(disk.sumsOf, () => core.peek().isDetached),
  );
  const checksums = (): ArrayLike<number> => core.peek().guestChecksumsOf(GUEST_VOLUME);
  const built = createMachine({
    spec: { guest, memoryPages, volumes, isEachSummed: vmFile.release === "compared" },
    native: vmFile.native,
    dispatch,
    fatal,
    devices: { ...devicesOf(vm, reads, options), siteChecksums: file.dr && checksums },
  });
  const { machine } = built;
  const config = { ...configOf(vmFile, file, built), reservations: options.reservations };
  const core = new ReportingCore(withDisasterRecovery(createHost(config), config), config.volumes);
  const { peer } = config;
  const save = createSaver(diskFile, disk);
  const wan: WanLinks = new WanLinks(reporter, (event) => driver.dispatch(event));
  const ports = { wan, clock: options.hardware.clock, disk, links, machine, reads, reporter, save };
  const driver: HostDriver = createHostDriver({ core: observed(core, machine), vm, ...ports });
  if (file.dr !== undefined) await wan.open(file.dr, options.self);
  const beforeExit = (): void => {
    const { torn, isClean = false } = disk.contents;
    // Blocks that an earlier crash tore may still await repair.
    if (device.isIdle && (isClean || torn.length === 0))
      recordCleanStop(diskFile, core.peek().page);
  };
  return { vm, peer, core, device, disk, machine, driver, beforeExit };
}

function devicesOf(vm: string, reads: HostVolumes, options: HostingOptions): MachineDevices {
  return {
    openVolume: (vmBoot, volume) => reads.open(vmBoot, volume),
    openRoute(guest) {
      const leases = new RouteLeases(
        { ...options, ...options.file },
        options.hardware.clock,
        guest,
      );
      leases.dial();
      return leases;
    },
    report: (what, fields) => options.reporter.event(what, { vm, ...fields }),
  };
}

/** Shows the core's state after each step to a machine that follows it. */
function observed(core: HostCore, machine: MachineClient): SteppedCore {
  if (machine.observe === undefined) return core;
  return {
    step(event) {
      const effects = core.step(event);
      machine.observe?.(core.peek(), event.now);
      return effects;
    },
  };
}
