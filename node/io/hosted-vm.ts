/**
 * Assembles one VM on a real host from four parts: its disk file, its machine (the running guest),
 * its core (the protocol state machine) and the driver that performs the core's I/O.
 * host-process.ts calls `hostVm` once for each VM, and starts the drivers when its addresses are
 * bound.
 *
 * The guest is a WebAssembly module, or native: an ordinary program on the mirrored volume.
 */

import type { Reservations } from "../core/admission/reservations.ts";
import { withDisasterRecovery } from "../core/dr/host/dr-host.ts";
import { createHost, type HostCore } from "../core/pair/host/host.ts";
import type { HostFile, NativeFile, VmFile } from "../ports/process-file.ts";
import { recordCleanStop, wasStoppedCleanly } from "./clean-stop.ts";
import type { FileDevice } from "./file-device.ts";
import { configOf, readGuest } from "./host-config.ts";
import { type HostDisk, openHostDisk } from "./host-disk.ts";
import { createHostDriver, type HostDriver, type SteppedCore } from "./host-driver.ts";
import type { HostHardware } from "./host-hardware.ts";
import type { HostLinks } from "./host-links.ts";
import {
  createMachineClient,
  type MachineClient,
  type MachineClientOptions,
} from "./machine-client.ts";
import { NativeClient } from "./native-client.ts";
import { ReportingCore } from "./reporting-core.ts";
import { RouteLeases } from "./route-leases.ts";
import type { RoleOptions } from "./running-process.ts";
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
  const config = { ...configOf(vmFile, file), reservations: options.reservations };
  const core = new ReportingCore(withDisasterRecovery(createHost(config), config), config.volumes);
  const callbacks: Omit<MachineClientOptions, "wasm"> = {
    spec: { guest, memoryPages, volumes, isEachSummed: config.release === "compared" },
    ready: (vmBoot) => driver.dispatch({ kind: "machine-ready", vmBoot }),
    result: (vmBoot, result) => driver.dispatch({ kind: "machine-result", vmBoot, result }),
    frozen: (vmBoot) => driver.dispatch({ kind: "machine-frozen", vmBoot }),
    part: (vmBoot, bytes) =>
      driver.dispatch({ kind: "machine-part", vmBoot, bytes, isLast: bytes.length === 0 }),
    restored: (vmBoot, state) => driver.dispatch({ kind: "machine-restored", vmBoot, state }),
    fatal,
  };
  const dispatch: HostDriver["dispatch"] = (input) => driver.dispatch(input);
  const machine: MachineClient =
    vmFile.native === undefined
      ? createMachineClient({ ...callbacks, wasm: readGuest(guest) })
      : nativeClientOf(vmFile.native, options, { vm, disk, callbacks, dispatch });
  const { peer } = config;
  const save = createSaver(diskFile, disk);
  const wan: WanLinks = new WanLinks(reporter, (event) => driver.dispatch(event));
  const ports = { wan, clock: options.hardware.clock, disk, links, machine, reporter, save };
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

interface NativeWiring {
  readonly vm: string;
  readonly disk: HostDisk;
  readonly callbacks: Omit<MachineClientOptions, "wasm">;
  readonly dispatch: HostDriver["dispatch"];
}

function nativeClientOf(
  native: NativeFile,
  options: HostingOptions,
  { vm, disk, callbacks, dispatch }: NativeWiring,
): NativeClient {
  const leases = new RouteLeases(options, options.hardware.clock, native.listen);
  leases.dial();
  return new NativeClient(native, {
    ...callbacks,
    disk,
    grantRoute: (host, now) => leases.grant(host, now),
    revokeRoute: () => leases.revoke(),
    onCorrupt: (volume, corrupt) => dispatch({ kind: "disk-corrupt", volume, corrupt }),
    wake: () => dispatch({ kind: "inject", payloads: [{ kind: "tick" }] }),
    report: (what, fields) => options.reporter.event(what, { vm, ...fields }),
  });
}

/** Shows a native guest's client the core's state after each step (see native-client.ts). */
function observed(core: HostCore, { native }: MachineClient): SteppedCore {
  if (native === undefined) return core;
  return {
    step(event) {
      const effects = core.step(event);
      native.observe(core.peek(), event.now);
      return effects;
    },
  };
}
