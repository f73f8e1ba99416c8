/** Runs a virtual machine whose disk is a block device that this process serves. */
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
  let isCut = false;
  let isFrozen = false;
  const run = ([file = "", ...args]: readonly string[], then?: () => void): void => {
    if (isCut) return;
    const env = { PATH: options.path, LC_ALL: "C.UTF-8" };
    const own = spawn(file, args, { cwd: "/", env, stdio: ["pipe", "pipe", "pipe", "pipe"] });
    child = own;
    if (isFrozen) own.kill("SIGSTOP");
    serveNbd(own.stdio[3] as Duplex, options.device);
    own.on("error", (error) => options.onOutput(error.message));
    for (const input of [own.stdout, own.stderr]) {
      createInterface({ input }).on("line", (line) => {
        if (!isCut) options.onOutput(stripVTControlCharacters(line));
      });
    }
    ended = new Promise((resolve) => {
      own.once("close", (status, signal) => {
        if (status === 0 && then !== undefined) then();
        else if (!isCut) options.onExit(signal ?? `exit status ${status}`, signal === null);
        resolve();
      });
    });
    if (then === undefined) options.onStarted();
  };
  const boot = (): void => run(options.command);
  if (options.install === undefined) boot();
  else run(options.install, () => isCut || options.onInstalled(boot));
  return {
    get ended() {
      return ended;
    },
    setFrozen(isWanted) {
      if (isWanted !== isFrozen) child?.kill(isWanted ? "SIGSTOP" : "SIGCONT");
      isFrozen = isWanted;
    },
    cutPower() {
      isCut = true;
      child?.stdio[3]?.destroy();
      child?.kill("SIGKILL");
    },
  };
}
