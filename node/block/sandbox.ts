/**
 * Runs an unmodified program on ext4 on a block device that this process serves. `startSandbox`
 * starts the script of sandbox-script.ts in private namespaces, and returns a handle that can
 * freeze the program or cut its power.
 */
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import type { Server } from "node:net";
import { createInterface } from "node:readline";
import type { Duplex } from "node:stream";
import { type NbdDevice, serveNbd } from "./nbd-server.ts";
import { PageCache } from "./page-cache.ts";
import { DATA_DIR, type SandboxProgram, sandboxCommand } from "./sandbox-script.ts";

export interface RelayOptions {
  /** The relay inherits this socket, so the caller closes its own copy. */
  readonly listener: Server;
  /** The program accepts connections. */
  readonly onOpen: () => void;
  /** Until then, receives the ports on which it listens instead. */
  readonly onOtherPorts: (ports: readonly string[]) => void;
}

export interface SandboxOptions extends SandboxProgram {
  readonly device: NbdDevice;
  /** The device is formatted first. Take it from `checkBlank`. */
  readonly isBlank: boolean;
  /** The PATH of the tools and the program. They inherit no other variable. */
  readonly path: string;
  readonly onMounted: () => void;
  /** Receives the reports of a compose guest's supervisor. */
  readonly onReport?: ((line: string) => void) | undefined;
  /** Required with `isolation`. */
  readonly relay?: RelayOptions | undefined;
  /** Receives each line of stdout and stderr, also those of the tools. */
  readonly onOutput: (line: string) => void;
  /** Called at most once, after the last output, and never after `cutPower`. */
  readonly onExit: (how: string, hasExitStatus: boolean) => void;
}

export interface Sandbox {
  /** Resolves once its processes, mounts and loop device are gone. */
  readonly ended: Promise<void>;
  /** This is the first boot of an isolated program, or of a member of a compose guest. */
  readonly isSettingUp?: boolean;
  /** Writes back what the program has not synced. */
  flush?(done: () => void): void;
  /** Asks the supervisor of a compose guest to end a set-up. */
  stopMembers?(): void;
  /** Stops or continues every process. */
  setFrozen(isFrozen: boolean): void;
  /** Disconnects the device, then kills every process. Their page cache is lost. */
  cutPower(): void;
}

/**
 * Runs its arguments with a real pipe as their output. Node's pipes are sockets, which a program
 * cannot open as /dev/stdout. `cat` is outside the sandbox, so it delivers the last lines too.
 */
const THROUGH_PIPE = `{ chmod a+rw /proc/self/fd/1; exec "$@"; } 2>&1 |
  { trap '' INT TERM; exec cat 3<&- 4>&- 5<&-; }`;

const EXT4_MAGIC = { offset: 1_080, value: 0xef53 } as const;

/** mkfs.ext4 writes the superblock last, so an interrupted format still counts as blank. */
export function checkBlank(device: NbdDevice): Promise<boolean> {
  return new Promise((resolve) =>
    device.read(EXT4_MAGIC.offset, 2, (bytes) =>
      resolve(Buffer.from(bytes).readUInt16LE() !== EXT4_MAGIC.value),
    ),
  );
}

/** Node has no public way to let a child inherit a listening socket. */
function descriptorOf(listener: Server): number {
  return (Reflect.get(listener, "_handle") as { readonly fd: number }).fd;
}

/**
 * The sandbox ends with this process. It stays in this process group, so a signal to the group
 * reaches it too.
 */
export function startSandbox(options: SandboxOptions): Sandbox {
  const { device, relay, isolation } = options;
  const isRoot = options.isContainer === true || process.getuid?.() === 0;
  const command = sandboxCommand({ ...options, isRoot });
  const inherited = relay === undefined ? [] : [descriptorOf(relay.listener)];
  const child = spawn("/bin/sh", ["-c", THROUGH_PIPE, "sandbox", ...command], {
    cwd: "/",
    env: { PATH: options.path, HOME: isolation?.home ?? DATA_DIR, LC_ALL: "C.UTF-8" },
    stdio: ["pipe", "pipe", "pipe", "pipe", "pipe", ...inherited],
  }) as ChildProcessWithoutNullStreams;
  // Node's pipes are socket pairs, so fd 3 carries both directions.
  const disk = child.stdio[3] as Duplex;
  const reports = child.stdio[4] as Duplex;
  let how = "the sandbox ended";
  let hasExitStatus = false;
  let isPowerCut = false;
  let isFrozen = false;
  let isSettingUp = false;
  const cache = new PageCache(child.stdin);
  const end = (): void => {
    disk.destroy();
    child.stdin.destroy();
  };
  serveNbd(disk, device);
  child.stdin.on("error", end);
  child.on("error", (error) => options.onOutput(error.message));
  for (const input of [child.stdout, child.stderr]) {
    createInterface({ input }).on("line", (line) => isPowerCut || options.onOutput(line));
  }
  createInterface({ input: reports })
    .on("error", end)
    .on("line", (line) => {
      if (line === "mounted") return options.onMounted();
      isSettingUp ||= line === "installing";
      if (line === "flushed") return cache.takeReply();
      if (line === "open") return relay?.onOpen();
      if (line.startsWith("ports")) return relay?.onOtherPorts(line.split(" ").slice(1));
      if (!line.startsWith("exit")) return options.onReport?.(line);
      hasExitStatus = true;
      how = line.replace("exit", "exit status");
      return void child.stdin.destroy();
    });
  return {
    ended: new Promise((resolve) => {
      child.once("close", () => {
        end();
        if (!isPowerCut) options.onExit(how, hasExitStatus);
        resolve();
      });
    }),
    get isSettingUp() {
      return isSettingUp;
    },
    flush: (done) => cache.flush(done),
    stopMembers: () => void reports.write("stop\n"),
    setFrozen(isWanted) {
      if (isWanted !== isFrozen && child.stdin.writable)
        child.stdin.write(isWanted ? "STOP\n" : "CONT\n");
      isFrozen = isWanted;
    },
    cutPower() {
      isPowerCut = true;
      end();
    },
  };
}
