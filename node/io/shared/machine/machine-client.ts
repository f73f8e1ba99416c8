/**
 * Runs a host's machines, each in a worker thread that ends with it. A machine is one instance of a
 * VM's WebAssembly guest. It executes entries (its logged inputs) in batches called runs, and a
 * `VmBoot` identifies its boot.
 */

import type { Worker } from "node:worker_threads";
import type { VmBoot } from "../../../core/identity.ts";
import { invariant, unreachable } from "../../../core/invariant.ts";
import type { BootBlock, Entry } from "../../../core/machine/entry.ts";
import { MODULE_TRAITS } from "../../../core/machine/traits.ts";
import type { MachineCallbacks, MachineClient } from "../../../ports/machine-client.ts";
import { codeOf, type EndProcess } from "../process/end-process.ts";
import {
  buffersOf,
  type FromWorker,
  runsOfBlocks,
  type ToWorker,
  type WorkerInput,
} from "./machine-messages.ts";
import { packEntries, unpackResult } from "./machine-packing.ts";
import { endThread, keepSpares, startThread, type ThreadOptions } from "./machine-threads.ts";

/**
 * Snapshot parts posted to a thread per event loop turn (4 MiB). Posting copies them, so a full
 * volume at once would block the host past its peer's timeout.
 */
const PARTS_PER_TURN = 16;

export interface MachineClientOptions
  extends Omit<WorkerInput, "gate">,
    Omit<MachineCallbacks, "inject"> {
  /** The guest cannot run at all. */
  readonly fatal: (error: EndProcess) => void;
}

class RunningMachine {
  readonly vmBoot: VmBoot;
  readonly worker: Worker;
  isStarted = false;
  isBootDelayOver = false;
  isReady = false;
  /** First entry of the current run, or 1 while a snapshot is being restored. */
  runFrom: number | null = null;
  exec = 0;
  flushes = 0;
  /** Callback of a pending `pause`. */
  pausing: ((isPaused: boolean) => void) | null = null;
  /** Why the thread died. From then on, every run traps. */
  threadFailure: string | null = null;

  constructor(vmBoot: VmBoot, worker: Worker) {
    this.vmBoot = vmBoot;
    this.worker = worker;
  }
}

export function createMachineClient(given: MachineClientOptions): MachineClient {
  const gate = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  let compiled = (): void => undefined;
  const loaded = new Promise<void>((resolve) => {
    compiled = resolve;
  });
  const options: MachineClientOptions & ThreadOptions = { ...given, gate, compiled };
  const spares = keepSpares(startThread(options), options);
  let bootTimer: NodeJS.Timeout | null = null;
  let running: RunningMachine | null = null;

  function stop(): void {
    if (bootTimer !== null) clearTimeout(bootTimer);
    if (running === null) return;
    running.pausing?.(false);
    endThread(running.worker);
    running = null;
    spares.refill();
  }

  function replace(vmBoot: VmBoot): RunningMachine {
    stop();
    const machine = new RunningMachine(vmBoot, spares.take());
    running = machine;
    listen(machine, options);
    return machine;
  }

  function postIfRunning({ id }: VmBoot, message: ToWorker): void {
    if (running?.vmBoot.id === id) post(running.worker, message);
  }

  return {
    traits: MODULE_TRAITS,
    loaded,
    get isIdle() {
      return running === null || (running.isReady && running.runFrom === null);
    },
    start(vmBoot, blocks, delay) {
      const machine = replace(vmBoot);
      bootTimer = setTimeout(() => {
        machine.isBootDelayOver = true;
        reportIfReady(machine, options);
      }, delay);
      postBlocks(machine.worker, blocks);
    },
    run(vmBoot, entries) {
      if (running === null || running.vmBoot.id !== vmBoot.id) return;
      submit(running, entries, options);
    },
    snapshots: {
      freeze: (vmBoot) => postIfRunning(vmBoot, { kind: "freeze" }),
      read: (vmBoot) => postIfRunning(vmBoot, { kind: "read" }),
      restore(vmBoot, parts) {
        const machine = replace(vmBoot);
        machine.isReady = true;
        machine.runFrom = 1;
        postParts(machine.worker, parts, () => running === machine);
      },
    },
    flip: (at) => postToAny(running, { kind: "flip", at }),
    crash: () => postToAny(running, { kind: "crash" }),
    pause(done) {
      if (running === null || running.pausing !== null || running.threadFailure !== null)
        done(false);
      else pause(running, gate, done);
    },
    resume: () => openGate(gate),
    stop,
    close() {
      stop();
      spares.close();
    },
  };
}

function submit(
  machine: RunningMachine,
  entries: readonly Entry[],
  options: MachineClientOptions,
): void {
  const [first] = entries;
  invariant(first !== undefined, "a run has entries");
  invariant(machine.runFrom === null, "a machine has one run under way");
  machine.runFrom = first.i;
  if (machine.threadFailure !== null) failRun(machine, options);
  else post(machine.worker, { kind: "run", entries: packEntries(entries) });
}

function pause(machine: RunningMachine, gate: Int32Array, done: (isPaused: boolean) => void): void {
  machine.pausing = done;
  Atomics.store(gate, 0, 1);
  post(machine.worker, { kind: "pause" });
}

function openGate(gate: Int32Array): void {
  Atomics.store(gate, 0, 0);
  Atomics.notify(gate, 0);
}

function listen(machine: RunningMachine, options: MachineClientOptions): void {
  const { worker } = machine;
  worker.on("message", (message: FromWorker) => onMessage(machine, message, options));
  const die = (why: string): void => {
    machine.threadFailure ??= why;
    machine.pausing?.(false);
    machine.pausing = null;
    machine.isStarted = true;
    reportIfReady(machine, options);
    failRun(machine, options);
  };
  worker.on("error", (error) => die(codeOf(error)));
  worker.on("exit", () => die("the machine's thread ended"));
}

function onMessage(
  machine: RunningMachine,
  message: FromWorker,
  options: MachineClientOptions,
): void {
  switch (message.kind) {
    case "loaded":
    case "refused":
      return;
    case "started":
      machine.isStarted = true;
      reportIfReady(machine, options);
      return;
    case "result": {
      const result = unpackResult(message.result);
      machine.runFrom = null;
      machine.exec = result.exec;
      machine.flushes = result.flushes;
      options.result(machine.vmBoot, result);
      return;
    }
    case "frozen":
      options.frozen(machine.vmBoot);
      return;
    case "paused":
      machine.pausing?.(true);
      machine.pausing = null;
      return;
    case "part":
      options.part(machine.vmBoot, message.bytes ?? new Uint8Array(0));
      return;
    case "restored":
      machine.runFrom = null;
      machine.exec = message.state.exec;
      machine.flushes = message.state.flushes;
      options.restored(machine.vmBoot, message.state);
      return;
    default:
      unreachable(message);
  }
}

function reportIfReady(machine: RunningMachine, { ready }: MachineClientOptions): void {
  if (machine.isReady || !machine.isStarted || !machine.isBootDelayOver) return;
  machine.isReady = true;
  ready(machine.vmBoot);
}

/** Reports a dead thread to the core as a guest that trapped in the current entry. */
function failRun(machine: RunningMachine, { result }: MachineClientOptions): void {
  const { runFrom, threadFailure, exec, flushes } = machine;
  if (runFrom === null || threadFailure === null) return;
  machine.runFrom = null;
  const empty = { writes: [], outputs: [], receives: [], ended: [], chains: [], pages: [] };
  result(machine.vmBoot, {
    exec,
    flushes,
    ...empty,
    timerAt: null,
    trap: { at: runFrom, why: threadFailure },
  });
}

function postToAny(running: RunningMachine | null, message: ToWorker): boolean {
  if (running !== null) post(running.worker, message);
  return running !== null;
}

function post(worker: Worker, message: ToWorker, transfer: ArrayBuffer[] = []): void {
  worker.postMessage(message, transfer);
}

function postBlocks(worker: Worker, blocks: readonly BootBlock[]): void {
  const buffers = new Set(blocks.map(({ data }) => data.buffer as ArrayBuffer));
  post(worker, { kind: "start", runs: runsOfBlocks(blocks) }, [...buffers]);
}

/** @param isNeeded returns false once the machine has been replaced */
function postParts(
  worker: Worker,
  parts: readonly Uint8Array[],
  isNeeded: () => boolean,
  from = 0,
): void {
  if (!isNeeded()) return;
  const end = from + PARTS_PER_TURN;
  const some = parts.slice(from, end);
  const isLast = end >= parts.length;
  post(worker, { kind: "restore", parts: some, isLast }, buffersOf(some));
  if (!isLast) setImmediate(postParts, worker, parts, isNeeded, end);
}
