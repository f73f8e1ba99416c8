/**
 * One VM on a real or simulated host of a pool: its machine, and the volume that a native guest
 * reads. The host passes it the core's effects, and calls `observe` after each step.
 */
import type { VmBoot, VmId } from "../core/identity.ts";
import type { GuestData, MachineEvent, MachineRequest } from "../core/pool/contract.ts";
import type { InstanceView } from "../core/pool/instance.ts";
import { extentOf, type Instant } from "../core/units.ts";
import type { MachineEvent as ClientEvent } from "../machine/effects.ts";
import type { MachineClient } from "../ports/machine-client.ts";
import { HostVolumes } from "./host-volumes.ts";

interface Options {
  readonly createMachine: (vm: PoolVm) => MachineClient;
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
    this.machine ??= this.#options.createMachine(this);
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

  readonly openVolume: HostVolumes["open"] = (vmBoot, volume) => this.#reads.open(vmBoot, volume);

  /** Takes the events of the machine. */
  readonly dispatch = (event: ClientEvent): void => {
    const { dispatch } = this.#options;
    const vm = this.#vm;
    if (event.kind === "machine-result" && this.#wasEmpty)
      for (const { lba } of event.result.writes) this.#written.add(extentOf(lba));
    if (event.kind === "machine-ready" || event.kind === "machine-result")
      dispatch({ ...event, vm });
    if (event.kind === "inject" && this.#vmBoot !== null)
      dispatch({ ...event, vm, vmBoot: this.#vmBoot });
  };
}
