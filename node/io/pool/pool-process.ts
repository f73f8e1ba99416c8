/**
 * The main function of a process in a pool: a group of hosts that restart VMs from shared storage.
 * The process is one of those hosts, or the storage. `PoolDriver` feeds events to its state machine
 * (the core), and performs the resulting effects on links, disks and VMs.
 */
import { randomBytes } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import type { VmId } from "../../core/identity.ts";
import {
  type DiskRequest,
  type PoolCore,
  type PoolEffect,
  type PoolEvent,
  STORAGE,
} from "../../core/pool/contract.ts";
import { PoolHost } from "../../core/pool/host.ts";
import { Storage } from "../../core/pool/storage.ts";
import { POOL_TICK } from "../../core/pool/timing.ts";
import { PoolVm } from "../../native/pool-vm.ts";
import type { PoolFile } from "../../ports/process-file.ts";
import { encodePoolMessage } from "../../wire/pool.ts";
import { encodeToSwitch } from "../../wire/switch.ts";
import type { RoleOptions, RunningRole } from "../shared/control/running-process.ts";
import { openFileDevice } from "../shared/disk/file-device.ts";
import { type HostDisk, openHostDisk } from "../shared/disk/host-disk.ts";
import { monotonicMs } from "../shared/process/clock.ts";
import { PoolLinks } from "./pool-links.ts";
import { createPoolMachine } from "./pool-machine.ts";

const ID_BYTES = 16;
/** A storage that is down never completes the writes. */
const DRAIN_MS_MAX = 2_000;

/** Returns once the disks are open and the addresses are bound. */
export async function runPoolProcess(options: RoleOptions<PoolFile>): Promise<RunningRole> {
  const driver = new PoolDriver(options);
  await driver.start();
  const vms = [...driver.vms.values()];
  return {
    status: () => ({ marks: options.reporter.marks() }),
    quiesce: (done) => void hold(vms).then(() => done({})),
    release() {
      for (const { machine } of vms) machine?.setHeld?.(false);
    },
    machine: (name) => (name === undefined ? vms[0] : driver.vms.get(name))?.machine,
  };
}

/** Stops native guests for a check of their file system. No other guest's disk is audited. */
async function hold(vms: readonly PoolVm[]): Promise<void> {
  const held = vms.filter(({ machine }) => machine?.setHeld !== undefined);
  if (held.length === 0) return;
  for (const { machine } of held) machine?.setHeld?.(true);
  const deadline = monotonicMs() + DRAIN_MS_MAX;
  do await setTimeout(POOL_TICK);
  while (held.some((vm) => vm.hasPendingWrites) && monotonicMs() < deadline);
}

class PoolDriver {
  readonly #options: RoleOptions<PoolFile>;
  readonly #core: PoolCore;
  readonly #links: PoolLinks;
  readonly #disks = new Map<VmId, HostDisk>();
  /** Empty on the storage. */
  readonly vms = new Map<VmId, PoolVm>();
  /** The event being handled, then those that its effects raised. */
  readonly #queue: PoolEvent[] = [];

  constructor(options: RoleOptions<PoolFile>) {
    const { name, pool } = options.file;
    const drawId = (): string => randomBytes(ID_BYTES).toString("hex");
    this.#options = options;
    const dispatch = (event: PoolEvent): void => this.#dispatch(event);
    const host = name === STORAGE ? null : new PoolHost(name, pool, drawId);
    this.#core = host ?? new Storage(pool);
    this.#links = new PoolLinks({ ...options, dispatch });
    if (host === null) return;
    // A program's device calls back from inside its own methods, which a step must not reenter.
    const later = (event: PoolEvent): void => queueMicrotask(() => dispatch(event));
    for (const { vm } of pool.vms)
      this.vms.set(
        vm,
        new PoolVm(vm, {
          createMachine: (hosted) => createPoolMachine(vm, hosted, options),
          dispatch: later,
          view: () => host.viewOf(vm),
        }),
      );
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
      const now = monotonicMs();
      const effects = this.#core.step(next, { now, wallMs: Date.now() });
      for (const vm of this.vms.values()) vm.observe(now);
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
      this.vms.get(effect.vm)?.perform(effect);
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
    if (request.kind === "read-blocks") {
      this.#disks.get(vm)?.readBlocks(request.volume, request.lbas, (blocks) => {
        if ("error" in blocks) end(blocks.error);
        else this.#dispatch({ kind: "blocks-read", vm, token, blocks });
      });
      return;
    }
    this.#disks.get(vm)?.readAll((read) => {
      if ("error" in read) end(read.error);
      else this.#dispatch({ kind: "volumes-read", vm, token, ...read });
    }, request.only);
  }
}
