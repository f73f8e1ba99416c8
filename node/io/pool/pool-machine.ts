/** Builds the machine of a VM on a real host of a pool, with the route that a native guest needs. */
import type { VmId } from "../../core/identity.ts";
import { invariant } from "../../core/invariant.ts";
import { poolTiming } from "../../core/pool/timing.ts";
import type { Instant } from "../../core/units.ts";
import type { PoolVm } from "../../native/pool-vm.ts";
import type { MachineClient } from "../../ports/machine-client.ts";
import type { Endpoint, PoolFile } from "../../ports/process-file.ts";
import type { RoleOptions } from "../shared/control/running-process.ts";
import { createMachine } from "../shared/machine/machines.ts";
import { RouteLeases } from "../shared/machine/route-leases.ts";

export function createPoolMachine(
  vm: VmId,
  { dispatch, openVolume }: PoolVm,
  options: RoleOptions<PoolFile>,
): MachineClient {
  const { file, fatal, reporter } = options;
  const { guest, native, pool } = file;
  const memoryPages = pool.vms.find((planned) => planned.vm === vm)?.memoryPages;
  invariant(memoryPages !== undefined, "a host starts only the VMs of its pool");
  return createMachine({
    spec: { guest, memoryPages, volumes: pool.volumes },
    native,
    dispatch,
    fatal,
    devices: {
      openVolume,
      openRoute: (endpoint) => openRoute(endpoint, options),
      report: (what, fields) => reporter.event(what, { vm, ...fields }),
    },
  }).machine;
}

function openRoute(guest: Endpoint, options: RoleOptions<PoolFile>): RouteLeases {
  const { links, pool } = options.file;
  const { heartbeat, timeout } = poolTiming(pool.timeout);
  const switches = links.map(({ peer, routeLeases }) => ({ id: peer, routeLeases }));
  const timing = { beat: heartbeat, lease: timeout, redial: heartbeat };
  const clock = { trueTimeOf: (instant: Instant): number => instant };
  const leases = new RouteLeases({ ...options, switches, timing }, clock, guest);
  leases.dial();
  return leases;
}
