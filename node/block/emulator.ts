/**
 * Runs a virtual machine under QEMU, on a block device that this process
 * serves. `startEmulator` returns the same handle as `startSandbox`, so a caller treats both alike.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Duplex } from "node:stream";
import { stripVTControlCharacters } from "node:util";
import { serveNbd } from "./nbd-server.ts";
import { Monitor, monitorFlags, type Shutdown } from "./qemu-monitor.ts";
import type { Sandbox, SandboxOptions } from "./sandbox.ts";

const FD = { disk: 3, monitor: 4 } as const;

export interface EmulatorOptions
  extends Pick<SandboxOptions, "device" | "path" | "install" | "command" | "onOutput"> {
  /** Called at most once, after the last output, and never after `cutPower`. */
  readonly onExit: (how: string, hasExitStatus: boolean, shutdown?: Shutdown) => void;
  /** Called after `install`. It must call `done` once the install is durable. */
  readonly onInstalled: (done: () => void) => void;
  /** `command` has been started. */
  readonly onStarted: () => void;
}

/** Each command gets the device as an NBD connection on fd 3, and must die with this process. */
export function startEmulator(options: EmulatorOptions): Sandbox {
  let child: ChildProcess | undefined;
  let ended: Promise<void> = Promise.resolve();
  let isPowerCut = false;
  let isFrozen = false;
  const run = ([file = "", ...args]: readonly string[], onSuccess?: () => void): void => {
    if (isPowerCut) return;
    const env = { PATH: options.path, LC_ALL: "C.UTF-8" };
    const spawned = spawn(file, args, {
      cwd: "/",
      env,
      stdio: ["pipe", "pipe", "pipe", "pipe", "pipe"],
    });
    let halt: string | undefined;
    const monitor = new Monitor(spawned.stdio[FD.monitor] as Duplex, (how) => {
      halt = how;
      spawned.kill("SIGKILL");
    });
    child = spawned;
    if (isFrozen) spawned.kill("SIGSTOP");
    serveNbd(spawned.stdio[FD.disk] as Duplex, options.device);
    spawned.on("error", (error) => options.onOutput(error.message));
    for (const input of [spawned.stdout, spawned.stderr]) {
      createInterface({ input }).on("line", (line) => {
        if (!isPowerCut) options.onOutput(stripVTControlCharacters(line));
      });
    }
    ended = new Promise((resolve) => {
      spawned.once("close", (status, signal) => {
        if (status === 0 && onSuccess !== undefined) onSuccess();
        else if (!isPowerCut)
          options.onExit(
            halt ?? signal ?? `exit status ${status}`,
            signal === null,
            monitor.shutdown,
          );
        resolve();
      });
    });
    if (onSuccess !== undefined) return;
    monitor
      .call("qmp_capabilities")
      .then(() => monitor.call("cont"))
      .catch((error: unknown) => options.onOutput(String(error)));
    options.onStarted();
  };
  const boot = (): void => run([...options.command, ...monitorFlags(FD.monitor)]);
  if (options.install === undefined) boot();
  else run(options.install, () => isPowerCut || options.onInstalled(boot));
  return {
    get ended() {
      return ended;
    },
    setFrozen(isWanted) {
      if (isWanted !== isFrozen) child?.kill(isWanted ? "SIGSTOP" : "SIGCONT");
      isFrozen = isWanted;
    },
    cutPower() {
      isPowerCut = true;
      child?.stdio[FD.disk]?.destroy();
      child?.kill("SIGKILL");
    },
  };
}
