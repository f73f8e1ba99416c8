/**
 * Entry point of a VM's worker thread. It runs the WebAssembly guest and serves the messages of
 * machine-client.ts. A guest that never returns blocks only this thread.
 */
import { parentPort, workerData } from "node:worker_threads";
import { unreachable } from "../../../core/invariant.ts";
import type { MachineResult } from "../../../core/machine/entry.ts";
import { GuestRefused } from "../../../machine/guest-refused.ts";
import { createMachineFactory } from "../../../machine/machine.ts";
import type { Machine, MachineFactory } from "../../../ports/machine.ts";
import {
  blocksOfRuns,
  buffersOf,
  type FromWorker,
  type ToWorker,
  type WorkerInput,
} from "./machine-messages.ts";
import { packResult, unpackEntries } from "./machine-packing.ts";

const port = parentPort;
if (port === null) throw new Error("this module runs in a worker thread");

const post = (message: FromWorker, transfer: ArrayBuffer[] = []): void => {
  port.postMessage(message, transfer);
};

/** If the guest is rejected, reports that to the host and returns null. */
function unlessRefused<Made>(make: () => Made): Made | null {
  try {
    return make();
  } catch (error: unknown) {
    if (!(error instanceof GuestRefused)) throw error;
    post({ kind: "refused", why: `${error.message}. ${error.hint}` });
    return null;
  }
}

// The cast is safe: machine-client.ts starts this thread with exactly this data.
const { wasm, spec, gate } = workerData as WorkerInput;
const factory: MachineFactory | null = unlessRefused(() => createMachineFactory(wasm, spec));
let machine: Machine | null = null;
/** Parts of the snapshot received so far. */
let parts: Uint8Array[] = [];
if (factory !== null) post({ kind: "loaded" });

port.on("message", (message: ToWorker) => {
  switch (message.kind) {
    case "start":
      machine =
        factory === null ? null : unlessRefused(() => factory.start(blocksOfRuns(message.runs)));
      if (machine === null) return;
      post({ kind: "started" });
      reserveLater(machine);
      return;
    case "restore": {
      if (factory === null) return;
      parts.push(...message.parts);
      if (!message.isLast) return;
      const restored = factory.restore(parts);
      parts = [];
      ({ machine } = restored);
      reserveLater(machine);
      const { state } = restored;
      post({ kind: "restored", state }, buffersOf(state.outputs.map(({ bytes }) => bytes)));
      return;
    }
    case "run":
      if (machine !== null) postResult(machine.run(unpackEntries(message.entries)));
      return;
    case "freeze":
      machine?.freeze();
      post({ kind: "frozen" });
      return;
    case "read": {
      const bytes = machine?.readFrozen() ?? null;
      post({ kind: "part", bytes }, buffersOf(bytes === null ? [] : [bytes]));
      return;
    }
    case "flip":
      machine?.flip(message.at, 0);
      return;
    case "crash":
      machine?.crash();
      return;
    case "pause":
      post({ kind: "paused" });
      Atomics.wait(gate, 0, 1);
      return;
    default:
      unreachable(message);
  }
});

/** Pause between calls of `reserve`, which pre-faults snapshot memory. The guest runs meanwhile. */
const RESERVE_EVERY_MS = 5;

function reserveLater(target: Machine): void {
  setTimeout(() => {
    if (target.reserve()) reserveLater(target);
  }, RESERVE_EVERY_MS);
}

function postResult(result: MachineResult): void {
  const packed = packResult(result);
  post({ kind: "result", result: packed }, [packed.buffer]);
}
