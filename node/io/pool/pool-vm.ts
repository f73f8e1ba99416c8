/**
 * One VM on a host of a pool: its machine, and the volume and the route that a native guest needs.
 * pool-process.ts passes it the core's effects, and calls `observe` after each step.
 */
import type { VmBoot, VmId } from "../../core/identity.ts";
import { invariant } from "../../core/invariant.ts";
import type { GuestData, MachineEvent, MachineRequest } from "../../core/pool/contract.ts";
import type { InstanceView } from "../../core/pool/instance.ts";
import { poolTiming } from "../../core/pool/timing.ts";
import { extentOf, type Instant } from "../../core/units.ts";
import { HostVolumes } from "../../native/host-volumes.ts";
import type { Endpoint, PoolFile } from "../../ports/process-file.ts";
import type { RoleOptions } from "../shared/control/running-process.ts";
import type { MachineClient } from "../shared/machine/machine-client.ts";
import { createMachine, type MachineWiring } from "../shared/machine/machines.ts";
import { RouteLeases } from "../shared/machine/route-leases.ts";

interface Options extends RoleOptions<PoolFile> {
  readonly dispatch: (event: MachineEvent) => void;
  readonly view: () => InstanceView | undefined;
}

export class PoolVm {
  machine: MachineClient | undefined;
  readonly #vm: VmId;
  readonly #options: Options;
  readonly #reads: HostVolumes;
  /** The extents that this boot has written. On a new volume, all others are holes. */
  readonly #written = new Set<number>();
  #wasEmpty = false;
  #vmBoot: VmBoot | null = null;

  constructor(vm: VmId, options: Options) {
    this.#vm = vm;
    this.#options = options;
    this.#reads = new HostVolumes((event) => options.dispatch({ ...event, vm }), {
      isEmpty: () => this.#wasEmpty,
      isWritten: (_volume, lba) => !this.#wasEmpty || this.#written.has(extentOf(lba)),
    });
  }

  get hasPendingWrites(): boolean {
    return this.#options.view()?.hasPendingWrites === true;
  }

  observe(now: Instant): void {
    if (this.machine?.observe === undefined) return;
    const view = this.#options.view();
    if (view !== undefined) this.machine.observe({ ...view, follower: null, lockstep: null }, now);
  }

  perform(request: MachineRequest | GuestData): void {
    if (request.kind === "guest-data") this.#reads.answer(request.id, request.bytes);
    else if (request.kind === "machine-run") this.machine?.run(request.vmBoot, request.entries);
    else this.#stop();
    if (request.kind !== "machine-start") return;
    this.#vmBoot = request.vmBoot;
    this.#wasEmpty = this.#options.view()?.wasEmpty === true;
    this.machine ??= this.#create();
    this.machine.start(request.vmBoot, request.blocks, request.delay);
  }

  /** A thread exists only while its VM runs here, since most hosts never run most VMs. */
  #stop(): void {
    this.#reads.dropReads();
    this.#written.clear();
    // Its next boot needs the same route, and must wait until the port is free.
    if (this.machine?.traits.hasOwnNetwork === true) {
      this.machine.stop();
      return;
    }
    this.machine?.close();
    this.machine = undefined;
  }

  #create(): MachineClient {
    const { file, fatal, reporter } = this.#options;
    const { guest, native, pool } = file;
    const vm = this.#vm;
    const memoryPages = pool.vms.find((planned) => planned.vm === vm)?.memoryPages;
    invariant(memoryPages !== undefined, "a host starts only the VMs of its pool");
    return createMachine({
      spec: { guest, memoryPages, volumes: pool.volumes },
      native,
      dispatch: this.#dispatch,
      fatal,
      devices: {
        openVolume: (vmBoot, volume) => this.#reads.open(vmBoot, volume),
        openRoute: (endpoint) => this.#openRoute(endpoint),
        report: (what, fields) => reporter.event(what, { vm, ...fields }),
      },
    }).machine;
  }

  readonly #dispatch: MachineWiring["dispatch"] = (event) => {
    const { dispatch } = this.#options;
    const vm = this.#vm;
    if (event.kind === "machine-result" && this.#wasEmpty)
      for (const { lba } of event.result.writes) this.#written.add(extentOf(lba));
    if (event.kind === "machine-ready" || event.kind === "machine-result")
      dispatch({ ...event, vm });
    if (event.kind === "inject" && this.#vmBoot !== null)
      dispatch({ ...event, vm, vmBoot: this.#vmBoot });
  };

  #openRoute(guest: Endpoint): RouteLeases {
    const { links, pool } = this.#options.file;
    const { heartbeat, timeout } = poolTiming(pool.timeout);
    const switches = links.map(({ peer, routeLeases }) => ({ id: peer, routeLeases }));
    const timing = { beat: heartbeat, lease: timeout, redial: heartbeat };
    const clock = { trueTimeOf: (instant: Instant): number => instant };
    const leases = new RouteLeases({ ...this.#options, switches, timing }, clock, guest);
    leases.dial();
    return leases;
  }
}
