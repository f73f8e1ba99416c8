/**
 * Runs a virtual machine under an emulator such as QEMU, on a block device that this process
 * serves. `startEmulator` returns the same handle as `startSandbox`, so a caller treats both alike.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Duplex } from "node:stream";
import { stripVTControlCharacters } from "node:util";
import { serveNbd } from "./nbd-server.ts";
import type { Sandbox, SandboxOptions } from "./sandbox.ts";

export interface EmulatorOptions
  extends Pick<SandboxOptions, "device" | "path" | "install" | "command" | "onOutput" | "onExit"> {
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
    const spawned = spawn(file, args, { cwd: "/", env, stdio: ["pipe", "pipe", "pipe", "pipe"] });
    child = spawned;
    if (isFrozen) spawned.kill("SIGSTOP");
    serveNbd(spawned.stdio[3] as Duplex, options.device);
    spawned.on("error", (error) => options.onOutput(error.message));
    for (const input of [spawned.stdout, spawned.stderr]) {
      createInterface({ input }).on("line", (line) => {
        if (!isPowerCut) options.onOutput(stripVTControlCharacters(line));
      });
    }
    ended = new Promise((resolve) => {
      spawned.once("close", (status, signal) => {
        if (status === 0 && onSuccess !== undefined) onSuccess();
        else if (!isPowerCut) options.onExit(signal ?? `exit status ${status}`, signal === null);
        resolve();
      });
    });
    if (onSuccess === undefined) options.onStarted();
  };
  const boot = (): void => run(options.command);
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
      child?.stdio[3]?.destroy();
      child?.kill("SIGKILL");
    },
  };
}
