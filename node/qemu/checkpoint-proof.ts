/**
 * Tests that checkpoints work under an accelerator, with the VM's own QEMU command and a boot sector
 * as its guest. Under KVM they depend on the machine's kernel and on any hypervisor below it.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { NbdDevice } from "../block/nbd-server.ts";
import { Memory, PAGE_BYTES } from "../checkpoint/memory.ts";
import { WorkingMemory } from "../checkpoint/working-memory.ts";
import type { Accelerator, CheckpointedFile } from "../ports/process-file.ts";
import { QemuProcess } from "./qemu-process.ts";

const COUNTER_AT = 0x8000;
const MARK_AT = 0x8004;
const MARK = "PASS";
/** It counts in a register and in memory, and halts if the two ever differ. */
const PROGRAM = [
  "fa", //                cli
  "6631c0", //            xor eax, eax
  "8ed8", //              mov ds, ax
  "66a30080", //          mov [COUNTER_AT], eax
  "66c7060480", //        mov dword [MARK_AT], MARK
  Buffer.from(MARK).toString("hex"),
  "6639060080", // count: cmp [COUNTER_AT], eax
  "7509", //              jne halt
  "66ff060080", //        inc dword [COUNTER_AT]
  "6640", //              inc eax
  "ebf0", //              jmp count
  "f4", //          halt: hlt
  "ebfd", //              jmp halt
];
const BOOT_SECTOR = Buffer.from(`${PROGRAM.join("").padEnd(2 * 510, "0")}55aa`, "hex");
const RUN_MS = 20;
/** Counted in ticks, so that a host that was itself stopped does not blame the accelerator. */
const DEADLINE = { ticks: 60, tickMs: 250 } as const;

/** Returns what failed, or null. */
export async function proveCheckpoints(
  file: CheckpointedFile,
  accelerator: Accelerator,
): Promise<string | null> {
  const proof = new Proof(file, accelerator);
  try {
    return await Promise.race([proof.run(), proof.exited, proof.timeOut()]);
  } catch (error: unknown) {
    return error instanceof Error ? error.message : String(error);
  } finally {
    proof.end();
  }
}

class Proof {
  /** Gives the last words of a QEMU that ends by itself. */
  readonly exited: Promise<string>;
  readonly #file: CheckpointedFile;
  readonly #accelerator: Accelerator;
  readonly #memory: WorkingMemory;
  readonly #ending = new AbortController();
  #qemu: QemuProcess | null = null;
  #onExit: (why: string) => void = () => undefined;
  /** What has failed, if the time ends now. */
  #failure = "its guest did not boot";

  constructor(file: CheckpointedFile, accelerator: Accelerator) {
    const { memoryBytes, proofCommand = file.command } = file.checkpoints;
    this.#file = { ...file, command: proofCommand };
    this.#accelerator = accelerator;
    this.#memory = new WorkingMemory(new Memory(memoryBytes / PAGE_BYTES));
    this.exited = new Promise((resolve) => {
      this.#onExit = resolve;
    });
  }

  async run(): Promise<null> {
    const first = await this.#start(null);
    await this.#runUntil(first, () => this.#memory.read(MARK_AT, 4).toString() === MARK);
    this.#failure = "a checkpoint lacked the guest's writes";
    const devices = await this.#countOn(first);
    first.kill();
    this.#failure = "its guest did not continue from a checkpoint";
    const second = await this.#start(devices);
    await this.#countOn(second);
    // It may have counted once before it compared.
    await this.#countOn(second);
    return null;
  }

  async timeOut(): Promise<string> {
    for (let tick = 0; tick < DEADLINE.ticks; tick += 1) await this.#sleep(DEADLINE.tickMs);
    return this.#failure;
  }

  end(): void {
    this.#ending.abort();
    this.#qemu?.kill();
  }

  async #start(devices: Uint8Array | null): Promise<QemuProcess> {
    this.#ending.signal.throwIfAborted();
    const qemu = new QemuProcess(this.#file, this.#accelerator, devices !== null);
    let lastLine = "";
    this.#qemu = qemu;
    qemu.owner = {
      memory: this.#memory,
      disk: bootDisk(this.#file.imageBytes),
      onFrames: () => undefined,
      onReport: () => undefined,
      onOutput: (line) => {
        lastLine = line;
      },
      onHalt: (how) => this.#onExit(how),
      onExit: ({ how }) => this.#onExit(lastLine === "" ? `QEMU ended (${how})` : lastLine),
    };
    await qemu.prepare(devices);
    return qemu;
  }

  #countOn(qemu: QemuProcess): Promise<Buffer> {
    const before = this.#memory.read(COUNTER_AT, 4);
    return this.#runUntil(qemu, () => !this.#memory.read(COUNTER_AT, 4).equals(before));
  }

  /** Takes checkpoints until one meets the condition, and returns its device state. */
  async #runUntil(qemu: QemuProcess, isMet: () => boolean): Promise<Buffer> {
    for (;;) {
      await qemu.monitor.call("cont");
      await this.#sleep(RUN_MS);
      await qemu.monitor.call("stop");
      const devices = await qemu.save();
      if (isMet()) return devices;
    }
  }

  #sleep(ms: number): Promise<void> {
    return sleep(ms, undefined, { signal: this.#ending.signal });
  }
}

function bootDisk(size: number): NbdDevice {
  return {
    size,
    read(offset, length, done) {
      const bytes = Buffer.alloc(length);
      BOOT_SECTOR.subarray(offset).copy(bytes);
      done(bytes);
    },
    write: (_offset, _bytes, done) => done(),
    flush: (done) => done(),
  };
}
