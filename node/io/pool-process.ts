/**
 * The main function of a process in a pool: a group of hosts that restart VMs from shared storage.
 * The process is one of those hosts, or the storage. `PoolDriver` feeds events to its state machine
 * (the core), and performs the resulting effects on links, disks and VMs.
 */
import { randomBytes } from "node:crypto";
import type { VmId } from "../core/identity.ts";
import { invariant } from "../core/invariant.ts";
import {
  type DiskRequest,
  type MachineRequest,
  type PoolCore,
  type PoolEffect,
  type PoolEvent,
  STORAGE,
} from "../core/pool/contract.ts";
import { PoolHost } from "../core/pool/host.ts";
import { Storage } from "../core/pool/storage.ts";
import { POOL_TICK } from "../core/pool/timing.ts";
import type { PoolFile } from "../ports/process-file.ts";
import { encodePoolMessage } from "../wire/pool.ts";
import { encodeToSwitch } from "../wire/switch.ts";
import { monotonicMs } from "./clock.ts";
import { openFileDevice } from "./file-device.ts";
import { type HostDisk, openHostDisk } from "./host-disk.ts";
import type { MachineClient } from "./machine-client.ts";
import { createMachine } from "./machines.ts";
import { PoolLinks } from "./pool-links.ts";
import type { RoleOptions, RunningRole } from "./running-process.ts";

const ID_BYTES = 16;

/** Returns once the disks are open and the addresses are bound. */
export async function runPoolProcess(options: RoleOptions<PoolFile>): Promise<RunningRole> {
  await new PoolDriver(options).start();
  // There is no second copy to compare, so nothing has to be drained for an audit.
  return { status: () => ({ marks: options.reporter.marks() }) };
}

class PoolDriver {
  readonly #options: RoleOptions<PoolFile>;
  readonly #core: PoolCore;
  readonly #links: PoolLinks;
  readonly #disks = new Map<VmId, HostDisk>();
  /** A thread exists only while its VM runs here, since most hosts never run most VMs. */
  readonly #machines = new Map<VmId, MachineClient>();
  /** The event being handled, then those that its effects raised. */
  readonly #queue: PoolEvent[] = [];

  constructor(options: RoleOptions<PoolFile>) {
    const { name, pool } = options.file;
    const drawId = (): string => randomBytes(ID_BYTES).toString("hex");
    this.#options = options;
    this.#core = name === STORAGE ? new Storage(pool) : new PoolHost(name, pool, drawId);
    this.#links = new PoolLinks({ ...options, dispatch: (event) => this.#dispatch(event) });
  }

  async start(): Promise<void> {
    const { cluster, name: host, pool, disks, destageSeed } = this.#options.file;
    for (const { vm, file } of disks) {
      const owner = { cluster, host, vm, volumes: pool.volumes };
      this.#disks.set(vm, await openHostDisk(openFileDevice(file, destageSeed), owner));
    }
    const contents = new Map([...this.#disks].map(([vm, disk]) => [vm, disk.contents]));
    this.#dispatch({ kind: "start", disks: contents });
    await this.#links.listen();
    this.#links.dial();
    setInterval(() => this.#dispatch({ kind: "tick" }), POOL_TICK);
  }

  #dispatch(event: PoolEvent): void {
    if (this.#queue.push(event) > 1) return;
    for (const next of this.#queue) {
      const effects = this.#core.step(next, { now: monotonicMs(), wallMs: Date.now() });
      for (const effect of effects) this.#perform(effect);
    }
    this.#queue.length = 0;
  }

  #perform(effect: PoolEffect): void {
    const { reporter } = this.#options;
    if (effect.kind === "send") {
      this.#links.to(effect.peer)?.send(encodePoolMessage(effect.message));
    } else if (effect.kind === "send-switch") {
      for (const bytes of encodeToSwitch(effect.frame)) this.#links.to(effect.switch)?.send(bytes);
    } else if (effect.kind === "note") {
      const { what, ...fields } = effect.note;
      reporter.event(what, fields);
    } else if (effect.kind === "mark") {
      reporter.mark(effect.mark);
    } else if ("token" in effect) {
      this.#useDisk(effect);
    } else {
      this.#useMachine(effect);
    }
  }

  #useDisk(request: DiskRequest): void {
    const { vm, token } = request;
    const end = (code: string | null): void =>
      this.#dispatch(
        code === null ? { kind: "disk-done", vm, token } : { kind: "disk-failed", vm, token, code },
      );
    if (request.kind === "commit") {
      this.#disks.get(vm)?.commit(request.ops, end);
      return;
    }
    this.#disks.get(vm)?.readAll((read) => {
      if ("error" in read) end(read.error);
      else this.#dispatch({ kind: "volumes-read", vm, token, ...read });
    });
  }

  #useMachine(request: MachineRequest): void {
    const { vm } = request;
    if (request.kind === "machine-run") {
      this.#machines.get(vm)?.run(request.vmBoot, request.entries);
      return;
    }
    this.#machines.get(vm)?.close();
    this.#machines.delete(vm);
    if (request.kind === "machine-stop") return;
    const machine = this.#createMachine(vm);
    this.#machines.set(vm, machine);
    machine.start(request.vmBoot, request.blocks, request.delay);
  }

  #createMachine(vm: VmId): MachineClient {
    const { guest, pool } = this.#options.file;
    const memoryPages = pool.vms.find((planned) => planned.vm === vm)?.memoryPages;
    invariant(memoryPages !== undefined, "a host starts only the VMs of its pool");
    return createMachine({
      spec: { guest, memoryPages, volumes: pool.volumes },
      dispatch: (event) => {
        if (event.kind === "machine-ready" || event.kind === "machine-result")
          this.#dispatch({ ...event, vm });
      },
      fatal: this.#options.fatal,
    }).machine;
  }
}
