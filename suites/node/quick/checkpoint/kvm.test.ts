/** What a host does when KVM fails after its proof. A mock stands in for QEMU's monitor. */
import { once } from "node:events";
import { devNull } from "node:os";
import { Duplex } from "node:stream";
import { setImmediate } from "node:timers/promises";
import t from "tap";
import { startEmulator } from "../../../../node/block/emulator.ts";
import { Monitor } from "../../../../node/block/qemu-monitor.ts";
import type { EmulatorBoot } from "../../../../node/checkpoint/checkpoint-client.ts";
import { Memory } from "../../../../node/checkpoint/memory.ts";
import { WorkingMemory } from "../../../../node/checkpoint/working-memory.ts";
import type { CheckpointedFile } from "../../../../node/ports/process-file.ts";
import type { Choice } from "../../../../node/qemu/accelerator.ts";
import { QemuEmulators } from "../../../../node/qemu/emulators.ts";
import { Runner } from "../../../../node/qemu/runner.ts";
import { pagesFor, saveState } from "../../../../node/qemu/saved-state.ts";

const ignore = (): void => undefined;

function mockQemu() {
  const halts: string[] = [];
  const send = (message: object): void => void socket.push(`${JSON.stringify(message)}\n`);
  const socket = new Duplex({
    read: ignore,
    write(line: Buffer, _encoding, done) {
      const { execute } = JSON.parse(line.toString()) as { execute: string };
      queueMicrotask(() => {
        if (execute === "stop") send({ event: "STOP" });
        send({ return: execute === "query-status" ? { status: "internal-error" } : {} });
      });
      done();
    },
  });
  return { monitor: new Monitor(socket, (how) => halts.push(how)), halts, send };
}

await t.test("only a stop that nobody asked for is a halt", async (t) => {
  const { monitor, halts, send } = mockQemu();
  for (const command of ["cont", "stop", "cont"]) await monitor.call(command);
  await setImmediate();
  t.same(halts, [], "the pause for a checkpoint");
  send({ event: "STOP" });
  await setImmediate();
  t.same(halts, ["QEMU stopped the VM: internal-error"]);

  const rebooting = mockQemu();
  rebooting.send({ event: "SHUTDOWN", data: { reason: "guest-reset" } });
  rebooting.send({ event: "STOP" });
  await setImmediate();
  t.same(rebooting.halts, [], "nor is the stop on the way to a reboot");
});

/** It stops its guest after `cont`, and stays alive. */
const HALTING = `while read -r line <&4; do case $line in
  *query-status*) echo '{"return": {"status": "internal-error"}}' ;;
  *cont*) echo '{"return": {}}'; echo '{"event": "STOP"}' ;;
  *) echo '{"return": {}}' ;;
esac >&4; done`;

await t.test("a VM image below Level 3 ends at such a halt", async (t) => {
  const events = new EventTarget();
  const exits: unknown[] = [];
  startEmulator({
    ...{ command: ["sh", "-c", HALTING, "qemu"], path: "/usr/bin:/bin" },
    device: { size: 512, read: ignore, write: ignore, flush: ignore },
    ...{ onOutput: ignore, onInstalled: ignore, onStarted: ignore },
    onExit(how, hasExitStatus) {
      exits.push({ how, hasExitStatus });
      events.dispatchEvent(new Event("exit"));
    },
  });
  await once(events, "exit");
  t.same(exits, [{ how: "QEMU stopped the VM: internal-error", hasExitStatus: false }]);
});

const MEMORY_BYTES = 2 ** 20;
const UNPROVEN: Choice = { accelerator: "tcg", proofFailure: "its guest did not boot" };

function fileWith(accelerators: object): CheckpointedFile {
  return {
    ...{ name: "vm", command: ["false"], path: "", isUnprivileged: false, ping: "", ready: null },
    ...{ listen: { address: "127.0.0.1", port: 1 }, startMs: 1, logFile: devNull, imageBytes: 512 },
    checkpoints: { accelerators, memoryBytes: MEMORY_BYTES, guestPort: 1 },
  };
}

await t.test("a standby reports that it cannot use KVM, if it was to", async (t) => {
  const reportsOf = async (accelerators: object, choice: Choice): Promise<object[]> => {
    const reports: object[] = [];
    const report = (what: string, fields: object): void => void reports.push({ what, ...fields });
    const emulators = new QemuEmulators(fileWith(accelerators), report, async () => choice);
    emulators.keepSpare();
    emulators.dropSpare();
    await setImmediate();
    return reports;
  };
  const both = { kvm: [], tcg: [] };
  t.same(await reportsOf(both, UNPROVEN), [
    { what: "standby-without-kvm", why: "its guest did not boot" },
  ]);
  t.same(await reportsOf(both, { accelerator: "kvm" }), []);
  t.same(await reportsOf({ tcg: [] }, { accelerator: "tcg" }), []);
});

/** Takes over a checkpoint that KVM has made, and returns why that failed. */
function takeOver(choice: Choice): Promise<string> {
  const blank = new Memory(pagesFor(MEMORY_BYTES));
  const saved = new WorkingMemory(blank);
  const tcp = { opened: 0, connections: [] };
  saveState(saved, MEMORY_BYTES, { devices: Buffer.of(1), accelerator: "kvm", tcp, clockMs: 0 });
  const pages = saved.cut();
  const memory = {
    pages: blank.pages,
    page: (page: number) => pages.get(page) ?? blank.page(page),
  };
  const registers = { phase: "serving", streams: new Map(), reboots: 0, lastWrite: 0 };
  return new Promise((fail) => {
    new Runner({
      file: fileWith({ kvm: [], tcg: [] }),
      replica: { memory, registers } as unknown as EmulatorBoot["replica"],
      shape: { id: 0, blocks: 8 },
      stored: { isEmpty: true, isWritten: () => false, read: ignore },
      choose: async () => choice,
      takeSpare(accelerator) {
        throw new Error(`started with ${accelerator}`);
      },
      ...{ offer: ignore, report: ignore, fail },
    });
  });
}

await t.test("a takeover does not use a KVM that has failed its proof", async (t) => {
  t.match(await takeOver(UNPROVEN), "its checkpoint needs KVM, but its guest did not boot");
  t.match(await takeOver({ accelerator: "kvm" }), "started with kvm");
});
