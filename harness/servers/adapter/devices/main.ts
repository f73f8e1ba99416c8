/**
 * Serves and mounts one node's disk, until EOF on stdin. It is a process of its own because
 * adapters use the node's folder with blocking calls, which the harness could not serve at the same
 * time.
 *
 * node-disk.ts starts it and sends the requests of protocol.ts. The "holder" is an idle process
 * that keeps the mount's namespaces alive, so that the node can join them.
 */
import { openSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { createInterface } from "node:readline";
import { checkBlank, type Sandbox, startSandbox } from "../../../../node/block/sandbox.ts";
import type { DiskFault } from "../../../rig/bed.ts";
import { unreachable } from "../../../support/errors.ts";
import { forkRandom } from "../../../workload/random/forked-random.ts";
import type { DiskMessage, DiskRequest, DiskSetup } from "./protocol.ts";
import { type CachedFile, cachedFiles, tearTail } from "./torn-tails.ts";
import { UnsyncedNames } from "./unsynced-names.ts";
import { VolatileDisk } from "./volatile-disk.ts";

const DISK_BYTES = 8 * 2 ** 30;
const INSTALL = 'cp -dR --preserve=mode,timestamps "$0/." . && chown -hR --reference=. .';
/** Nodes join the mount namespace but not the PID namespace, so they need the machine's /proc. */
const HOLD_MOUNT = `mount --bind "$1" "$0"
  umount -l /proc
  read -r pid rest </proc/self/stat
  echo "holder $pid"
  exec sleep infinity`;

const setup = JSON.parse(process.argv[2] ?? "") as DiskSetup;
const { mountPoint, seed, isUnprivileged, isBare, tearSeed } = setup;
const send = (message: DiskMessage): void =>
  void process.stdout.write(`${JSON.stringify(message)}\n`);

const file = `${mountPoint}.disk`;
let affected = 0;
const disk: VolatileDisk = new VolatileDisk(openSync(file, "wx+", 0o600), DISK_BYTES, () => {
  affected += 1;
  send({ affected, hasFailed: disk.hasFailed });
});
// The space is then freed however this process ends.
rmSync(file);
let fault: DiskFault = { kind: "none" };
let sandbox: Sandbox | null = null;
/** The mounted file system. Blocking calls on it would deadlock, since this process serves it. */
let volume = "";
const dataFolder = (): string => (isBare ? volume : join(volume, "data"));
const names = new UnsyncedNames(setup.names);
const random = forkRandom(tearSeed ?? 0, `torn writes of ${basename(mountPoint)}`);
/** What the last power loss tore, and the files that it has yet to tear. */
let loss: { readonly torn: readonly string[]; readonly files: readonly CachedFile[] } | null = null;

/** Faults do not apply until the file system is mounted and has the state that the loss left. */
async function mount(): Promise<number> {
  disk.setFault({ kind: "none" });
  const holder = await startHolder();
  volume = `/proc/${holder}/root${mountPoint}`;
  if (loss !== null) {
    const torn = [...loss.torn];
    for (const it of loss.files) {
      const what = await tearTail(dataFolder(), it, random);
      if (what !== null) torn.push(what);
    }
    if (!isBare) torn.push(...(await names.undo(volume)));
    if (torn.length > 0) send({ torn });
    loss = null;
  }
  disk.setFault(fault);
  return holder;
}

/** The node has been killed. After an I/O error the page cache may not hold what it wrote. */
async function tear(): Promise<void> {
  const [kept, lost] = setup.isJournaled ? disk.tear(random) : [0, 0];
  disk.beginPowerLoss();
  const files = disk.hasFailed ? [] : await cachedFiles(dataFolder()).catch(() => []);
  names.take(files);
  loss = { torn: kept > 0 ? [`kept ${kept} of ${kept + lost} unflushed sectors`] : [], files };
}

async function startHolder(): Promise<number> {
  const isBlank = await checkBlank(disk);
  return new Promise((resolve) => {
    sandbox = startSandbox({
      device: disk,
      isBlank,
      path: process.env["PATH"] ?? "",
      install: ["sh", "-ec", INSTALL, seed],
      command: ["sh", "-ec", HOLD_MOUNT, mountPoint, isBare ? "." : ".."],
      isUnprivileged,
      isBare,
      keepsPrivileges: true,
      onMounted: () => undefined,
      onOutput(line) {
        const pid = /^holder (\d+)$/.exec(line)?.[1];
        if (pid === undefined) return void process.stderr.write(`${line}\n`);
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
    case "aim":
      disk.aim(() => send({ isHeld: true }));
      return 0;
    case "hold":
      disk.hold();
      return 0;
    case "cut":
      if (tearSeed !== null && !request.isErased) await tear();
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
