/** The `host` role: wires up the connections and each VM's disk, machine and core. */

import { statfsSync, statSync } from "node:fs";
import { totalmem } from "node:os";
import { dirname } from "node:path";
import { MIB, Reservations } from "../core/admission/reservations.ts";
import type { HostFile } from "../ports/process-file.ts";
import { monotonicMs } from "./clock.ts";
import { HostHardware } from "./host-hardware.ts";
import { HostLinks } from "./host-links.ts";
import { type Hosted, hostVm } from "./hosted-vm.ts";
import type { Fields } from "./reporter.ts";
import type { RoleOptions, RunningRole } from "./running-process.ts";
import { startTicker } from "./ticker.ts";

/**
 * A host is quiescent once no work has started for the longer of these two periods. That is at
 * least twice the preset's longest round trip, which is two heartbeat intervals.
 */
const QUIET_MS_MIN = 50;
const QUIET_HEARTBEATS = 4;
/** How long to wait for the peer's write acknowledgements, since a dead peer never sends them. */
const PEER_MS_MAX = 2_000;
const QUIESCE_POLL_MS = 5;

/**
 * Returns once the addresses are bound, the disks open, the cores started and the guests compiled.
 */
export async function runHost(options: RoleOptions<HostFile>): Promise<RunningRole> {
  const { file, reporter } = options;
  const hardware = new HostHardware(reporter);
  const reservations = new Reservations({});
  const hosted: Hosted[] = [];
  const links = new HostLinks(options, {
    changed(place, input) {
      // A connection to the peer concerns one VM; services and switches concern all.
      for (const { vm, peer, driver } of hosted) {
        if (place.kind !== "path" || (place.peer === peer && (place.vm ?? vm) === vm))
          driver.dispatch(input);
      }
    },
    frame(input) {
      const vm = find(input.frame.vm);
      if (vm === undefined) return reporter.mark("frame of an unknown VM");
      if (input.kind === "peer-frame" && input.frame.body.kind === "reserve")
        measureCapacity(file, reservations, vm.vm);
      return vm.driver.dispatch(input);
    },
  });
  const hosting = { ...options, hardware, links, reservations };
  hosted.push(...(await Promise.all(file.vms.map((vm) => hostVm(vm, hosting)))));
  const find = (name: string | undefined): Hosted | undefined =>
    name === undefined ? hosted[0] : hosted.find(({ vm }) => vm === name);
  const loaded = Promise.all(hosted.map(({ machine }) => machine.loaded));
  // Many threads starting at once would delay the first heartbeats.
  if (hosted.length > 1) await loaded;
  // Bind before starting the core, so that an unreachable host changes nothing on its disk.
  await links.listen();
  for (const { driver } of hosted) driver.start();
  links.dial();
  const takeLag = startTicker(file.timing.tick, () => {
    for (const { driver } of hosted) driver.dispatch({ kind: "tick" });
  });
  await loaded;
  return {
    quiesce: (done) => quiesce(hosted, links, file.timing.beat, done),
    release() {
      links.setSwitches("reading");
      for (const { machine } of hosted) machine.native?.setHeld(false);
    },
    operate(command, name) {
      const vm = find(name);
      vm?.driver.dispatch({ kind: "operator", command });
      return vm !== undefined;
    },
    machine: (name) => find(name)?.machine,
    hardware,
    farewell() {
      for (const vm of hosted) vm.farewell();
    },
    status: (name) => ({ ...statusOf(find(name)), lag: takeLag(), marks: reporter.marks() }),
  };
}

function statusOf(hosted: Hosted | undefined): Fields {
  if (hosted === undefined) return {};
  const { vm, core, device } = hosted;
  const { page, right, copy, running, vmBoot, derived, barred, durable, completed } = core.peek();
  const { gen } = page;
  const memory = process.memoryUsage();
  return {
    vm,
    right,
    copy,
    gen,
    derived,
    barred,
    running,
    vmBoot,
    flushes: device.figures,
    positions: { durable, completed },
    memory: { rss: memory.rss, heapUsed: memory.heapUsed, external: memory.external },
  };
}

/** Holds client data at the switches and lets accepted input finish on both hosts. */
function quiesce(
  hosted: readonly Hosted[],
  links: HostLinks,
  beatMs: number,
  done: (fields: Fields) => void,
): void {
  links.setSwitches("paused");
  for (const { machine } of hosted) machine.native?.setHeld(true);
  const quietMs = Math.max(QUIET_MS_MIN, QUIET_HEARTBEATS * beatMs);
  const askedAt = monotonicMs();
  const poll = setInterval(() => {
    const since = Math.max(askedAt, ...hosted.map(({ driver }) => driver.workedAt));
    const isPatient = monotonicMs() - askedAt < PEER_MS_MAX;
    const isIdle = hosted.every(
      ({ core, device, disk, machine }) =>
        device.isIdle &&
        disk.isIdle &&
        machine.isIdle &&
        !(isPatient && core.peek().hasPendingWrites),
    );
    if (!isIdle || monotonicMs() - since < quietMs) return;
    clearInterval(poll);
    done({ quietMs });
  }, QUIESCE_POLL_MS);
}

const STAT_BLOCK = 512;

/**
 * Sets what this host can offer its VMs: the configured hardware, but no more than the machine has.
 * Call it before admitting `vm`.
 */
function measureCapacity(file: HostFile, reservations: Reservations, vm: string): void {
  const { memoryMiB = Infinity, diskMiB = Infinity } = file.hardware ?? {};
  const memory = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  const files = file.vms
    .filter((it) => it.vm === vm || reservations.holds(it.vm))
    .map(({ diskFile = file.diskFile }) => diskFile);
  reservations.capacity = {
    memoryMiB: Math.min(memoryMiB, Math.floor(memory / MIB)),
    diskMiB: Math.min(diskMiB, Math.floor(spaceFor(files, dirname(file.diskFile)) / MIB)),
  };
}

/** Disk files are sparse, so their room is what they occupy plus the free space. In bytes. */
function spaceFor(files: readonly string[], folder: string): number {
  try {
    const { bavail, bsize } = statfsSync(folder);
    return files.reduce((sum, path) => sum + statSync(path).blocks * STAT_BLOCK, bavail * bsize);
  } catch {
    // A file system that cannot be examined offers no space.
    return 0;
  }
}
