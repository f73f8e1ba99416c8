/**
 * The main function of a host process, which runs VMs or stands by for them. node/main.ts calls
 * `runHost`. It opens the connections, and gives each VM a disk, a machine (the running guest) and
 * a core (the protocol state machine).
 */

import { Reservations } from "../../core/admission/reservations.ts";
import type { HostFile } from "../../ports/process-file.ts";
import type { RoleOptions, RunningRole } from "../shared/control/running-process.ts";
import { HostHardware } from "../shared/disk/host-hardware.ts";
import type { Fields } from "../shared/process/reporter.ts";
import { startTicker } from "../shared/process/ticker.ts";
import { measureCapacity } from "./host-capacity.ts";
import { HostLinks } from "./host-links.ts";
import { quiesce } from "./host-quiesce.ts";
import { type Hosted, hostVm } from "./hosted-vm.ts";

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
  const readLag = startTicker(file.timing.tick, () => {
    for (const { driver } of hosted) driver.dispatch({ kind: "tick" });
  });
  await loaded;
  return {
    quiesce: (done) => quiesce(hosted, links, file.timing.beat, done),
    release() {
      links.setSwitches("reading");
      for (const { machine } of hosted) machine.setHeld?.(false);
    },
    operate(command, name) {
      const vm = find(name);
      vm?.driver.dispatch({ kind: "operator", command });
      return vm !== undefined;
    },
    machine: (name) => find(name)?.machine,
    hardware,
    feedChecksums(send) {
      for (const { vm, core } of hosted)
        core.sendTo((report) => send({ kind: "checksums", vm, report }));
    },
    beforeExit() {
      for (const vm of hosted) vm.beforeExit();
    },
    status: (name) => ({ ...statusOf(find(name)), lag: readLag(), marks: reporter.marks() }),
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
