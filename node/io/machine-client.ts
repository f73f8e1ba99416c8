/**
 * The machine port of a real host. Each machine has a worker thread that ends with it. While there
 * is no machine, a spare thread waits with the compiled guest, so that a failover need not start one.
 */
import { Worker } from "node:worker_threads";
import type { VmBoot } from "../core/identity.ts";
import { invariant, unreachable } from "../core/invariant.ts";
import type { BootBlock, Entry, MachineResult, RestoredMachine } from "../core/machine/entry.ts";
import type { Milliseconds } from "../core/units.ts";
import { codeOf, EndProcess } from "./end-process.ts";
import {
  buffersOf,
  type FromWorker,
  runsOfBlocks,
  type ToWorker,
  type WorkerInput,
} from "./machine-messages.ts";
import { packEntries, unpackResult } from "./machine-packing.ts";

/** Starting a thread takes tens of milliseconds of a core, which a takeover under way needs more. */
const SPARE_AFTER_MS = 300;
/** Parts of a copy given to a thread in one turn, 4 MiB: a message copies them, and a full volume at once would hold up the host for longer than its peer waits. */
const PARTS_A_TURN = 16;

export interface MachineClientOptions extends Omit<WorkerInput, "gate"> {
  readonly ready: (vmBoot: VmBoot) => void;
  readonly result: (vmBoot: VmBoot, result: MachineResult) => void;
  readonly frozen: (vmBoot: VmBoot) => void;
  /** Empty bytes come last. */
  readonly part: (vmBoot: VmBoot, bytes: Uint8Array) => void;
  readonly restored: (vmBoot: VmBoot, state: RestoredMachine) => void;
  /** The guest cannot run at all. */
  readonly fatal: (error: EndProcess) => void;
}

export interface MachineClient {
  /** The guest was compiled once; a guest that is refused ends the process instead. */
  readonly loaded: Promise<void>;
  /** No machine boots, and none executes anything. */
  readonly isIdle: boolean;
  /** Replaces the machine that runs. The blocks' bytes are given away. */
  start(vmBoot: VmBoot, blocks: readonly BootBlock[], delay: Milliseconds): void;
  /** Ignored unless this boot runs. */
  run(vmBoot: VmBoot, entries: readonly Entry[]): void;
  /** Copies the machine behind the run under way. Ignored unless this boot runs. */
  freeze(vmBoot: VmBoot): void;
  /** Ignored unless this boot runs. */
  read(vmBoot: VmBoot): void;
  /** Replaces the machine that runs. The parts' bytes are given away. A copy that is damaged gives a machine that trapped. */
  restore(vmBoot: VmBoot, parts: readonly Uint8Array[]): void;
  /** Flips a bit of this byte of the machine's memory. False: there is none. */
  flip(at: number): boolean;
  /** Makes the guest trap in its next entry. False: there is no machine. */
  crash(): boolean;
  /** Its thread stands still behind the run under way, and `done` is called when it does; false: there is no machine, or it was replaced. */
  pause(done: (isPaused: boolean) => void): void;
  /** A machine that was started meanwhile never stood still. */
  resume(): void;
  stop(): void;
  /** Ends every thread. */
  close(): void;
}

interface Running {
  readonly vmBoot: VmBoot;
  readonly worker: Worker;
  isStarted: boolean;
  isDue: boolean;
  isReady: boolean;
  /** First entry of the run under way; 1 while a copy becomes a machine. */
  runFrom: number | null;
  exec: number;
  flushes: number;
  /** Waits for the thread to stand still. */
  pausing: ((isPaused: boolean) => void) | null;
  /** Why its thread died; it traps at whatever it is given. */
  dead: string | null;
}

export function createMachineClient(given: MachineClientOptions): MachineClient {
  const gate = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  let compiled = (): void => undefined;
  const loaded = new Promise<void>((resolve) => {
    compiled = resolve;
  });
  const options: Threads = { ...given, gate, compiled };
  const spares = keepSpares(spawn(options), options);
  let bootTimer: NodeJS.Timeout | null = null;
  let running: Running | null = null;

  function stop(): void {
    if (bootTimer !== null) clearTimeout(bootTimer);
    if (running === null) return;
    running.pausing?.(false);
    endWorker(running.worker);
    running = null;
    spares.refill();
  }

  function replace(vmBoot: VmBoot): Running {
    stop();
    const machine = newRunning(vmBoot, spares.take());
    running = machine;
    listen(machine, options);
    return machine;
  }

  function tellIfRunning({ id }: VmBoot, message: ToWorker): void {
    if (running?.vmBoot.id === id) post(running.worker, message);
  }

  return {
    loaded,
    get isIdle() {
      return running === null || (running.isReady && running.runFrom === null);
    },
    start(vmBoot, blocks, delay) {
      const machine = replace(vmBoot);
      bootTimer = setTimeout(() => {
        machine.isDue = true;
        readyIfBoth(machine, options);
      }, delay);
      giveBlocks(machine.worker, blocks);
    },
    run(vmBoot, entries) {
      if (running === null || running.vmBoot.id !== vmBoot.id) return;
      const [first] = entries;
      invariant(first !== undefined, "a run has entries");
      invariant(running.runFrom === null, "a machine has one run under way");
      running.runFrom = first.i;
      if (running.dead !== null) failRun(running, options);
      else post(running.worker, { kind: "run", entries: packEntries(entries) });
    },
    freeze: (vmBoot) => tellIfRunning(vmBoot, { kind: "freeze" }),
    read: (vmBoot) => tellIfRunning(vmBoot, { kind: "read" }),
    restore(vmBoot, parts) {
      const machine = replace(vmBoot);
      machine.isReady = true;
      machine.runFrom = 1;
      giveParts(machine.worker, parts, () => running === machine);
    },
    flip: (at) => tellAny(running, { kind: "flip", at }),
    crash: () => tellAny(running, { kind: "crash" }),
    pause(done) {
      if (running === null || running.pausing !== null || running.dead !== null) done(false);
      else pause(running, gate, done);
    },
    resume: () => open(gate),
    stop,
    close() {
      stop();
      spares.close();
    },
  };
}

/** What every thread is started with, and whom it tells. */
type Threads = MachineClientOptions &
  WorkerInput & {
    /** Any of them: the first one may be ended before it could say so. */
    readonly compiled: () => void;
  };

interface Spares {
  /** The spare, or else a new thread. */
  take(): Worker;
  /** Starts a spare soon. None is kept beside a running machine, since it takes several MiB. */
  refill(): void;
  close(): void;
}

/** The VMs of a host take turns, because starting all their threads at once delays heartbeats. */
const SPARES_APART_MS = 250;
let lastSpareAt = 0;

function spareDelayMs(): Milliseconds {
  const now = performance.now();
  lastSpareAt = Math.max(now + SPARE_AFTER_MS, lastSpareAt + SPARES_APART_MS);
  return lastSpareAt - now;
}

function keepSpares(first: Worker, options: Threads): Spares {
  let spare: Worker | null = null;
  let timer: NodeJS.Timeout | null = null;

  function keep(worker: Worker): void {
    spare = worker;
    // Nobody listens to a spare: one that died must not be taken.
    worker.once("exit", () => {
      if (spare === worker) spare = null;
    });
  }
  keep(first);

  return {
    take() {
      const worker = spare ?? spawn(options);
      spare = null;
      if (timer !== null) clearTimeout(timer);
      timer = null;
      return worker;
    },
    refill() {
      timer ??= setTimeout(() => {
        timer = null;
        if (spare === null) keep(spawn(options));
      }, spareDelayMs());
    },
    close() {
      if (timer !== null) clearTimeout(timer);
      if (spare !== null) endWorker(spare);
      spare = null;
    },
  };
}

function pause(machine: Running, gate: Int32Array, done: (isPaused: boolean) => void): void {
  machine.pausing = done;
  Atomics.store(gate, 0, 1);
  post(machine.worker, { kind: "pause" });
}

function open(gate: Int32Array): void {
  Atomics.store(gate, 0, 0);
  Atomics.notify(gate, 0);
}

function newRunning(vmBoot: VmBoot, worker: Worker): Running {
  return {
    vmBoot,
    worker,
    isStarted: false,
    isDue: false,
    isReady: false,
    runFrom: null,
    exec: 0,
    flushes: 0,
    pausing: null,
    dead: null,
  };
}

/** As built: the thread runs no TypeScript. */
const WORKER_FILE = new URL("./machine-worker.js", import.meta.url);

function spawn({ wasm, spec, gate, fatal, compiled }: Threads): Worker {
  const workerData: WorkerInput = { wasm, spec, gate };
  // Loaders and hooks of the process are not the machine's: they would only delay its start.
  const worker = new Worker(WORKER_FILE, { workerData, execArgv: [] });
  worker.on("message", (message: FromWorker) => {
    if (message.kind === "loaded") compiled();
    if (message.kind === "refused")
      fatal(new EndProcess("badFile", `${spec.guest}: ${message.why}`));
  });
  // A thread that dies is seen by its `exit`; without a listener its error would end the process.
  worker.on("error", () => undefined);
  return worker;
}

function listen(machine: Running, options: MachineClientOptions): void {
  const { worker } = machine;
  worker.on("message", (message: FromWorker) => takeMessage(machine, message, options));
  const die = (why: string): void => {
    machine.dead ??= why;
    machine.pausing?.(false);
    machine.pausing = null;
    machine.isStarted = true;
    readyIfBoth(machine, options);
    failRun(machine, options);
  };
  worker.on("error", (error) => die(codeOf(error)));
  worker.on("exit", () => die("the machine's thread ended"));
}

function takeMessage(machine: Running, message: FromWorker, options: MachineClientOptions): void {
  switch (message.kind) {
    case "loaded":
    case "refused":
      return;
    case "started":
      machine.isStarted = true;
      readyIfBoth(machine, options);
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

function readyIfBoth(machine: Running, { ready }: MachineClientOptions): void {
  if (machine.isReady || !machine.isStarted || !machine.isDue) return;
  machine.isReady = true;
  ready(machine.vmBoot);
}

/** A thread that died looks to the core like a guest that trapped in the entry under way. */
function failRun(machine: Running, { result }: MachineClientOptions): void {
  const { runFrom, dead, exec, flushes } = machine;
  if (runFrom === null || dead === null) return;
  machine.runFrom = null;
  const nothing = { writes: [], outputs: [], receives: [], ended: [], chains: [], pages: [] };
  result(machine.vmBoot, {
    exec,
    flushes,
    ...nothing,
    timerAt: null,
    trap: { at: runFrom, why: dead },
  });
}

function tellAny(running: Running | null, message: ToWorker): boolean {
  if (running !== null) post(running.worker, message);
  return running !== null;
}

function post(worker: Worker, message: ToWorker, transfer: ArrayBuffer[] = []): void {
  worker.postMessage(message, transfer);
}

function giveBlocks(worker: Worker, blocks: readonly BootBlock[]): void {
  const buffers = new Set(blocks.map(({ data }) => data.buffer as ArrayBuffer));
  post(worker, { kind: "start", runs: runsOfBlocks(blocks) }, [...buffers]);
}

/** @param isNeeded false: the machine was replaced meanwhile */
function giveParts(
  worker: Worker,
  parts: readonly Uint8Array[],
  isNeeded: () => boolean,
  from = 0,
): void {
  if (!isNeeded()) return;
  const end = from + PARTS_A_TURN;
  const some = parts.slice(from, end);
  const isLast = end >= parts.length;
  post(worker, { kind: "restore", parts: some, isLast }, buffersOf(some));
  if (!isLast) setImmediate(giveParts, worker, parts, isNeeded, end);
}

function endWorker(worker: Worker): void {
  worker.removeAllListeners();
  worker.on("error", () => undefined);
  worker.terminate().catch((error: unknown) => {
    // A thread that cannot be ended would go on without anyone who listens.
    setImmediate(() => {
      throw error;
    });
  });
}
