/**
 * One node's disk, as the harness controls it. The mount is private to a namespace, so it ends with
 * the processes there. The node's folder is a link that leads to it from both sides:
 *
 *     a → .a/data       in the namespace, the file system is mounted on .a
 *                       outside, .a/data → /proc/<holder>/root/…/.a/data
 *
 * The holder is the idle process that keeps the namespace alive. A separate disk process (main.ts)
 * serves the disk. To "cut" is to simulate a power loss.
 */
import {
  closeSync,
  fsyncSync,
  mkdirSync,
  openSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { DATA_DIR, INSTALLED, LOOP_LINK } from "../../../../node/block/sandbox-script.ts";
import { withSyncRelay } from "../../../../node/block/sync-relay.ts";
import { type Child, endChild, lastLines, spawnChild } from "../../../bed/process/child.ts";
import { within } from "../../../bed/process/deadline.ts";
import { readLines } from "../../../bed/process/lines.ts";
import { mounterHere } from "../../../bed/process/mount-tools.ts";
import type { DiskFault } from "../../../rig/bed.ts";
import { HarnessError } from "../../../support/errors.ts";
import { withNameRelay } from "./name-relay.ts";
import type { DiskMessage, DiskRequest, DiskSetup } from "./protocol.ts";
import { settleNames } from "./unsynced-names.ts";

const MAIN = fileURLToPath(new URL("./main.js", import.meta.url));
const REPLY_MS = 60_000;
/**
 * The exit frees the disk's file. On a file system with `discard` that waits for the machine's own
 * disk, behind any sync of other programs' data, and no signal shortens it.
 */
const END_MS = 10_000;
const NO_FAULT: DiskFault = { kind: "none" };

export interface DiskOptions {
  readonly name: string;
  /** The node's folder. Its files are put on the disk, and again on a blank one. */
  readonly dir: string;
  readonly isUnprivileged: boolean;
  readonly isBare?: DiskSetup["isBare"];
  readonly tearSeed: DiskSetup["tearSeed"];
  readonly relaysNames: boolean;
  readonly onTorn: (changes: readonly string[]) => void;
  /** The PATH of the tools. */
  readonly path: string;
  readonly logFile: string;
  readonly onError: (error: unknown) => void;
}

export class NodeDisk {
  fault = NO_FAULT;
  /** The number of requests that faults have affected. */
  affected = 0;
  readonly #options: DiskOptions;
  readonly #mountPoint: string;
  readonly #process: Promise<Child>;
  readonly #replies: ((reply: number) => void)[] = [];
  readonly #failure: Promise<never>;
  /** Resolves to the process whose namespaces hold the mount. */
  #holder: Promise<number>;
  /** After an I/O error, ext4 works again only once it is remounted. */
  #needsRemount = false;
  #suspensions = 0;
  #isCutting = false;
  #onHeld = (): void => undefined;

  constructor(options: DiskOptions) {
    const { name, dir, isUnprivileged, tearSeed, path, logFile } = options;
    this.#options = options;
    const mountPoint = join(realpathSync(dirname(dir)), `.${name}`);
    this.#mountPoint = mountPoint;
    const setup: DiskSetup = {
      mountPoint,
      seed: `${mountPoint}.seed`,
      isUnprivileged,
      isBare: options.isBare ?? false,
      tearSeed,
      isJournaled: mounterHere() === "loop",
      names: this.#names,
    };
    renameSync(dir, setup.seed);
    mkdirSync(mountPoint);
    symlinkSync(this.#link, dir);
    this.#process = spawnChild({
      name: `the disk of ${name}`,
      command: [process.execPath, MAIN, JSON.stringify(setup)],
      env: { PATH: path },
      stderrFile: logFile,
      stdout: "pipe",
    });
    this.#failure = this.#process.then(async ({ stdout, ended }) => {
      const take = (line: string): void => this.#take(JSON.parse(line) as DiskMessage);
      if (stdout !== null) readLines(stdout, take, () => undefined);
      await ended;
      throw this.#error(`ended: ${lastLines(logFile)}`);
    });
    this.#failure.catch(options.onError);
    this.#holder = this.#mount();
  }

  /** Calls `build` while the folder is usable, and makes its command run with the disk mounted. */
  async commandOf(build: () => readonly string[]): Promise<readonly string[]> {
    const isLoop = mounterHere() === "loop";
    const installed = join(this.#mountPoint, INSTALLED);
    return this.whileMounted(async (holder) => {
      const words = build();
      // Files that the adapter has moved or removed must not return after a power loss.
      const synced = isLoop
        ? openSync(this.#options.dir, "r")
        : openSync(`/proc/${holder}/root${installed}`, "r+");
      fsyncSync(synced);
      closeSync(synced);
      const enter = ["nsenter", `--target=${holder}`, "--mount", "--ipc"];
      const asUser = ["--user", "--preserve-credentials"];
      if (!isLoop) return [...enter, ...asUser, "--", ...withSyncRelay(installed, words)];
      if (!this.#options.relaysNames) return [...enter, "--", ...words];
      return [...enter, "--", ...withNameRelay(this.#mountPoint, this.#names, words)];
    });
  }

  /** Lets `act` use the folder of a dead node. */
  async whileMounted<Result>(act: (holder: number) => Promise<Result>): Promise<Result> {
    await this.#holder;
    if (this.#needsRemount) await this.cut();
    const holder = await this.#holder;
    return this.whileWorking(() => act(holder));
  }

  /** The mounted file system of a bare disk, and its device. Both paths change with each `cut`. */
  async paths(): Promise<{ readonly folder: string; readonly device: string }> {
    const root = `/proc/${await this.#holder}/root`;
    return { folder: root + this.#mountPoint, device: root + LOOP_LINK };
  }

  settleNames(): void {
    settleNames(this.#names);
  }

  async setFault(fault: DiskFault): Promise<void> {
    this.fault = fault;
    if (this.#suspensions === 0) await this.#ask({ op: "fault", fault });
  }

  /** Lifts a fault that blocks or fails I/O until `act` has ended. */
  async whileWorking<Result>(act: () => Promise<Result>): Promise<Result> {
    if (["none", "lost-flushes"].includes(this.fault.kind) || this.#isCutting) return act();
    this.#suspensions += 1;
    try {
      await this.#ask({ op: "fault", fault: NO_FAULT });
      return await act();
    } finally {
      this.#suspensions -= 1;
      await this.setFault(this.fault);
    }
  }

  /** Resolves once the disk holds a flush that can be torn, or after `hold`. */
  async aim(): Promise<void> {
    const held = new Promise<void>((resolve) => {
      this.#onHeld = resolve;
    });
    await this.#ask({ op: "aim" });
    return held;
  }

  /** No flush completes until the next `cut`. */
  async hold(): Promise<void> {
    this.#isCutting = true;
    await this.#ask({ op: "hold" });
  }

  /** Drops what was not flushed, and starts to mount the disk again. Returns the blocks erased. */
  cut(isErased = false): Promise<number> {
    this.#isCutting = false;
    const erased = this.#ask({ op: "cut", isErased }).finally(() => {
      this.#needsRemount = false;
    });
    this.#holder = this.#mount();
    return erased;
  }

  /** Names the disk if its process does not end. */
  async close(): Promise<readonly string[]> {
    const child = await this.#process.catch(() => null);
    if (child === null || (await endChild(child, END_MS))) return [];
    return [`${child.name} (${child.pid})`];
  }

  get #names(): string {
    return `${this.#mountPoint}.names`;
  }

  get #link(): string {
    return join(this.#mountPoint, basename(DATA_DIR));
  }

  #mount(): Promise<number> {
    rmSync(this.#link, { force: true });
    const mounted = this.#ask({ op: "mount" }).then((holder) => {
      if (this.#holder === mounted) symlinkSync(`/proc/${holder}/root${this.#link}`, this.#link);
      return holder;
    });
    mounted.catch(this.#options.onError);
    return mounted;
  }

  async #ask(request: DiskRequest): Promise<number> {
    const { stdin } = await this.#process;
    const reply = new Promise<number>((resolve) => this.#replies.push(resolve));
    stdin.write(`${JSON.stringify(request)}\n`);
    const late = (): Error => this.#error(`did not reply to ${request.op} within ${REPLY_MS} ms`);
    return within(Promise.race([reply, this.#failure]), REPLY_MS, late);
  }

  #take(message: DiskMessage): void {
    if ("affected" in message) {
      this.affected = message.affected;
      this.#needsRemount = message.hasFailed;
    } else if ("isHeld" in message) this.#onHeld();
    else if ("torn" in message) this.#options.onTorn(message.torn);
    else this.#replies.shift()?.(message.reply);
  }

  #error(what: string): HarnessError {
    const { name, logFile } = this.#options;
    const hint = `Read ${logFile}.`;
    return new HarnessError("PROCESS_EXITED", `the disk of ${name} ${what}`, { hint });
  }
}
