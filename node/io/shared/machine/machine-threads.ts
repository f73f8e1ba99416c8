/**
 * Starts and ends the worker threads that run WebAssembly guests. Starting one takes tens of
 * milliseconds. So while a host is not running the VM, `keepSpares` holds a thread that has already
 * compiled the guest, and machine-client.ts takes it for the next boot.
 */
import { Worker } from "node:worker_threads";
import type { Milliseconds } from "../../../core/units.ts";
import { EndProcess } from "../process/end-process.ts";
import type { FromWorker, WorkerInput } from "./machine-messages.ts";

/** Starting a thread takes tens of milliseconds of CPU, which would slow a failover in progress. */
const SPARE_AFTER_MS = 300;

/** Every thread's start-up data and callbacks. */
export interface ThreadOptions extends WorkerInput {
  /** Called for every thread, since the first may be terminated before it reports. */
  readonly compiled: () => void;
  /** The guest cannot run at all. */
  readonly fatal: (error: EndProcess) => void;
}

/** The VMs of a host take turns, because starting all their threads at once delays heartbeats. */
const SPARES_APART_MS = 250;
let lastSpareAt = 0;

function spareDelayMs(): Milliseconds {
  const now = performance.now();
  lastSpareAt = Math.max(now + SPARE_AFTER_MS, lastSpareAt + SPARES_APART_MS);
  return lastSpareAt - now;
}

export function keepSpares(first: Worker, options: ThreadOptions) {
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
      const worker = spare ?? startThread(options);
      spare = null;
      if (timer !== null) clearTimeout(timer);
      timer = null;
      return worker;
    },
    /** Starts a spare soon. None is kept beside a running machine, since it takes several MiB. */
    refill(): void {
      timer ??= setTimeout(() => {
        timer = null;
        if (spare === null) keep(startThread(options));
      }, spareDelayMs());
    },
    close(): void {
      if (timer !== null) clearTimeout(timer);
      if (spare !== null) endThread(spare);
      spare = null;
    },
  };
}

/** The built file, since the thread cannot run TypeScript. */
const WORKER_FILE = new URL("./machine-worker.js", import.meta.url);

/** Three semi-spaces, as small as those of the main thread. */
const HEAP = { maxYoungGenerationSizeMb: 6 };

export function startThread({ wasm, spec, gate, fatal, compiled }: ThreadOptions): Worker {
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

export function endThread(worker: Worker): void {
  worker.removeAllListeners();
  worker.on("error", () => undefined);
  worker.terminate().catch((error: unknown) => {
    // Crash the process: a thread that cannot be terminated would keep running unsupervised.
    setImmediate(() => {
      throw error;
    });
  });
}
