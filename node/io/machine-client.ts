/**
 * The machine port of a real host. Each machine has a worker thread that ends with it. While there
 * is no machine, a spare thread waits with the compiled guest, so that a failover need not start
 * one.
 */
import { Worker } from "node:worker_threads";
import type { VmBoot } from "../core/identity.ts";
import { invariant, unreachable } from "../core/invariant.ts";
import type { BootBlock, Entry, MachineResult, RestoredMachine } from "../core/machine/entry.ts";
import type { HostPeek } from "../core/pair/host/peek.ts";
import type { Instant, Milliseconds } from "../core/units.ts";
import { codeOf, EndProcess } from "./end-process.ts";
import {
  buffersOf,
  type FromWorker,
  runsOfBlocks,
  type ToWorker,
  type WorkerInput,
} from "./machine-messages.ts";
import { packEntries, unpackResult } from "./machine-packing.ts";

/** Starting a thread takes tens of milliseconds of CPU, which would slow a failover in progress. */
const SPARE_AFTER_MS = 300;
/**
 * Snapshot parts posted to a thread per event loop turn (4 MiB). Posting copies them, so a full
 * volume at once would block the host past its peer's timeout.
 */
const PARTS_A_TURN = 16;

export interface MachineClientOptions extends Omit<WorkerInput, "gate"> {
  readonly ready: (vmBoot: VmBoot) => void;
  readonly result: (vmBoot: VmBoot, result: MachineResult) => void;
  readonly frozen: (vmBoot: VmBoot) => void;
  /** An empty part marks the end. */
  readonly part: (vmBoot: VmBoot, bytes: Uint8Array) => void;
  readonly restored: (vmBoot: VmBoot, state: RestoredMachine) => void;
  /** The guest cannot run at all. */
  readonly fatal: (error: EndProcess) => void;
}

export interface MachineClient {
  /** Resolves once the guest has compiled. A rejected guest ends the process instead. */
  readonly loaded: Promise<void>;
  /** True if no machine is booting or executing. */
  readonly isIdle: boolean;
  /** Replaces the running machine. Takes ownership of the blocks' buffers. */
  start(vmBoot: VmBoot, blocks: readonly BootBlock[], delay: Milliseconds): void;
  /** Ignored unless `vmBoot` is the current boot. */
  run(vmBoot: VmBoot, entries: readonly Entry[]): void;
  /** Snapshots the machine after its current run. Ignored unless `vmBoot` is the current boot. */
  freeze(vmBoot: VmBoot): void;
  /** Reads the next part of the snapshot. Ignored unless `vmBoot` is the current boot. */
  read(vmBoot: VmBoot): void;
  /**
   * Replaces the running machine. Takes ownership of the parts' buffers. A corrupt snapshot yields
   * a trapped machine.
   */
  restore(vmBoot: VmBoot, parts: readonly Uint8Array[]): void;
  /** Flips a bit in byte `at` of the machine's memory. Returns false if there is no machine. */
  flip(at: number): boolean;
  /** Makes the guest trap in its next entry. False: there is no machine. */
  crash(): boolean;
  /**
   * Pauses the thread after its current run, then calls `done`. Passes false if there is no
   * machine, or if it was replaced.
   */
  pause(done: (isPaused: boolean) => void): void;
  /** A machine started since `pause` was never paused and is unaffected. */
  resume(): void;
  stop(): void;
  /** Ends every thread. */
  close(): void;
  /** Present for a native program, which also works without input. */
  readonly native?: {
    /** Receives the host's state after each of its steps. */
    observe(host: HostPeek, now: Instant): void;
    /** While held, the program is stopped and its disk does not change. */
    setHeld(isHeld: boolean): void;
  };
}

class Running {
  readonly vmBoot: VmBoot;
  readonly worker: Worker;
  isStarted = false;
  isDue = false;
  isReady = false;
  /** First entry of the current run, or 1 while a snapshot is being restored. */
  runFrom: number | null = null;
  exec = 0;
  flushes = 0;
  /** Callback of a pending `pause`. */
  pausing: ((isPaused: boolean) => void) | null = null;
  /** Why the thread died. From then on, every run traps. */
  dead: string | null = null;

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
    const machine = new Running(vmBoot, spares.take());
    running = machine;
    listen(machine, options);
    return machine;
  }

  function postIfRunning({ id }: VmBoot, message: ToWorker): void {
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
    freeze: (vmBoot) => postIfRunning(vmBoot, { kind: "freeze" }),
    read: (vmBoot) => postIfRunning(vmBoot, { kind: "read" }),
    restore(vmBoot, parts) {
      const machine = replace(vmBoot);
      machine.isReady = true;
      machine.runFrom = 1;
      giveParts(machine.worker, parts, () => running === machine);
    },
    flip: (at) => postToAny(running, { kind: "flip", at }),
    crash: () => postToAny(running, { kind: "crash" }),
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

/** Every thread's start-up data and callbacks. */
type Threads = MachineClientOptions &
  WorkerInput & {
    /** Called for every thread, since the first may be terminated before it reports. */
    readonly compiled: () => void;
  };

/** The VMs of a host take turns, because starting all their threads at once delays heartbeats. */
const SPARES_APART_MS = 250;
let lastSpareAt = 0;

function spareDelayMs(): Milliseconds {
  const now = performance.now();
  lastSpareAt = Math.max(now + SPARE_AFTER_MS, lastSpareAt + SPARES_APART_MS);
  return lastSpareAt - now;
}

function keepSpares(first: Worker, options: Threads) {
  let spare: Worker | null = null;
  let timer: NodeJS.Timeout | null = null;

  function keep(worker: Worker): void {
    spare = worker;
    // A spare has no other exit listener, and a dead one must not be handed out.
    worker.once("exit", () => {
      if (spare === worker) spare = null;
    });
  }
  keep(first);

  return {
    /** The spare, or else a new thread. */
    take(): Worker {
      const worker = spare ?? spawn(options);
      spare = null;
      if (timer !== null) clearTimeout(timer);
      timer = null;
      return worker;
    },
    /** Starts a spare soon. None is kept beside a running machine, since it takes several MiB. */
    refill(): void {
      timer ??= setTimeout(() => {
        timer = null;
        if (spare === null) keep(spawn(options));
      }, spareDelayMs());
    },
    close(): void {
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

/** The built file, since the thread cannot run TypeScript. */
const WORKER_FILE = new URL("./machine-worker.js", import.meta.url);

/** Three semi-spaces, as small as those of the main thread. */
const HEAP = { maxYoungGenerationSizeMb: 6 };

function spawn({ wasm, spec, gate, fatal, compiled }: Threads): Worker {
  const workerData: WorkerInput = { wasm, spec, gate };
  // Do not inherit the process's loaders and hooks, which would only delay the start.
  const worker = new Worker(WORKER_FILE, { workerData, execArgv: [], resourceLimits: HEAP });
  worker.on("message", (message: FromWorker) => {
    if (message.kind === "loaded") compiled();
    if (message.kind === "refused")
      fatal(new EndProcess("badFile", `${spec.guest}: ${message.why}`));
  });
  // `exit` handles a thread's death. Without an error listener, the process would crash.
  worker.on("error", () => undefined);
  return worker;
}

function listen(machine: Running, options: MachineClientOptions): void {
  const { worker } = machine;
  worker.on("message", (message: FromWorker) => onMessage(machine, message, options));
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

function onMessage(machine: Running, message: FromWorker, options: MachineClientOptions): void {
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

/** Reports a dead thread to the core as a guest that trapped in the current entry. */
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

function postToAny(running: Running | null, message: ToWorker): boolean {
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

/** @param isNeeded returns false once the machine has been replaced */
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
    // Crash the process: a thread that cannot be terminated would keep running unsupervised.
    setImmediate(() => {
      throw error;
    });
  });
}
