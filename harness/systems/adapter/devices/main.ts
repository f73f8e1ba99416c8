/**
 * Serves and mounts one node's disk, until EOF on stdin. It is a process of its own because
 * adapters use the node's folder with blocking calls, which the harness could not serve at the same
 * time.
 */
import { openSync, rmSync } from "node:fs";
import { createInterface } from "node:readline";
import { type Sandbox, startSandbox } from "../../../../node/block/sandbox.ts";
import type { DiskFault } from "../../../rig/bed.ts";
import { unreachable } from "../../../support/errors.ts";
import type { DiskMessage, DiskRequest, DiskSetup } from "./protocol.ts";
import { VolatileDisk } from "./volatile-disk.ts";

const DISK_BYTES = 8 * 2 ** 30;
const INSTALL = 'cp -dR --preserve=mode "$0/." . && chown -hR --reference=. .';
/** Nodes join the mount namespace but not the PID namespace, so they need the machine's /proc. */
const HOLD_MOUNT = `mount --bind .. "$0"
  umount -l /proc
  read -r pid rest </proc/self/stat
  echo "holder $pid"
  exec sleep infinity`;

const { mountPoint, seed, isUnprivileged } = JSON.parse(process.argv[2] ?? "") as DiskSetup;
const send = (message: DiskMessage): void =>
  void process.stdout.write(`${JSON.stringify(message)}\n`);

const file = `${mountPoint}.disk`;
let affected = 0;
const disk = new VolatileDisk(openSync(file, "wx+", 0o600), DISK_BYTES, () => {
  affected += 1;
  send({ affected });
});
// The space is then freed however this process ends.
rmSync(file);
let fault: DiskFault = { kind: "none" };
let sandbox: Sandbox | null = null;

/** Faults do not apply until the file system is mounted. */
function mount(): Promise<number> {
  disk.setFault({ kind: "none" });
  return new Promise((resolve) => {
    sandbox = startSandbox({
      device: disk,
      path: process.env["PATH"] ?? "",
      install: ["sh", "-ec", INSTALL, seed],
      command: ["sh", "-ec", HOLD_MOUNT, mountPoint],
      isUnprivileged,
      keepsPrivileges: true,
      onMounted: () => undefined,
      onOutput(line) {
        const pid = /^holder (\d+)$/.exec(line)?.[1];
        if (pid === undefined) return void process.stderr.write(`${line}\n`);
        disk.setFault(fault);
        return resolve(Number(pid));
      },
      onExit: () => process.exit(1),
    });
  });
}

async function cut(): Promise<void> {
  sandbox?.cutPower();
  disk.losePower();
  await sandbox?.ended;
}

async function perform(request: DiskRequest): Promise<number> {
  switch (request.op) {
    case "mount":
      return mount();
    case "fault":
      fault = request.fault;
      disk.setFault(fault);
      return 0;
    case "hold":
      disk.hold();
      return 0;
    case "cut":
      await cut();
      return request.isErased ? disk.erase() : 0;
    default:
      return unreachable(request);
  }
}

const requests = createInterface({ input: process.stdin });
requests.once("close", () => void cut().then(() => process.exit()));
process.stdout.on("error", () => requests.close());
for await (const line of requests) send({ reply: await perform(JSON.parse(line) as DiskRequest) });
