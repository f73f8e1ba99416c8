/**
 * Jumps of a node's time of day, through libfaketime. The node runs with the library preloaded,
 * which reads the offset from a file at every call. Monotonic clocks and file times stay true.
 */
import {
  chmodSync,
  closeSync,
  openSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, join } from "node:path";
import type { RealBed } from "../../bed/local/real-bed.ts";
import { pause } from "../../bed/process/deadline.ts";
import { findLibfaketime } from "../../bed/process/libfaketime.ts";
import type { Supervisor } from "../../bed/process/supervisor.ts";
import type { StartContext } from "../../rig/definition.ts";
import type { SystemSpec } from "../../rig/rig.ts";
import type { WallClocks } from "../../rig/system.ts";
import { HarnessError } from "../../support/errors.ts";
import type { Adapter } from "./adapter.ts";
import { treeOf } from "./process-tree.ts";
import { resolveProgram, runBriefly } from "./programs.ts";

const HINT = "See docs/guides/finding-bugs.md.";
const SEEN_WITHIN_MS = 100;

/** The library to preload, or the reason why clocks cannot jump. */
type Preload = string | HarnessError;

/** @throws HarnessError if the run needs clock jumps that it cannot have */
export async function choosePreload(
  adapter: Adapter,
  { options }: SystemSpec,
  { env, clockJumps }: Pick<StartContext, "env" | "clockJumps">,
): Promise<Preload> {
  const option = options?.["libfaketime"];
  try {
    if (option === "off" || (option ?? clockJumps) === undefined)
      throw refusal("the nodes were started without libfaketime", "Add --option libfaketime=on.");
    const library = findLibfaketime();
    const [program] = adapter.requires?.programs ?? [];
    if (program !== undefined) {
      const path = resolveProgram(program, adapter, env);
      const [first = "", ...words] = adapter.requires?.versionCommand ?? [path, "--version"];
      await tryOut(path, [resolveProgram(first, adapter, env), ...words], library);
    }
    return library;
  } catch (error: unknown) {
    if (option === "on" || clockJumps === "needed" || !(error instanceof HarnessError)) throw error;
    return refusal(error.message.replace(/^jump-clock: /, ""), error.hint);
  }
}

function refusal(why: string, hint = HINT): HarnessError {
  return new HarnessError("BAD_SCENARIO", `jump-clock: ${why}`, { hint });
}

/** A program with an allocator of its own can deadlock with the library. */
async function tryOut(program: string, command: readonly string[], library: string): Promise<void> {
  requireReachable(program, basename(program));
  const run = await runBriefly("env", [...variablesOf(library), "FAKETIME=+0", ...command]);
  removeSharedMemory(run.pid);
  if (run.wasKilled) throw refusal(`${basename(program)} does not run with libfaketime`);
}

/** libc comes next so that it supplies `malloc`: a shared jemalloc deadlocks with the library. */
function variablesOf(library: string): readonly string[] {
  const fixed = "FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0 NO_FAKE_STAT=1";
  return [`LD_PRELOAD=${library} libc.so.6`, "FAKETIME_NO_CACHE=1", ...fixed.split(" ")];
}

/** The library removes these files only at a clean exit. */
function removeSharedMemory(pid: number | undefined): void {
  for (const name of ["faketime_shm", "sem.faketime_sem"])
    rmSync(`/dev/shm/${name}_${pid}`, { force: true });
}

export class Clocks {
  readonly #preload: Preload;
  readonly #dataDir: string;
  /** By node: the offset in its file, and the last one that it was seen to read. */
  readonly #jumps = new Map<string, { readonly setMs: number; seenMs: number }>();

  constructor(preload: Preload, dataDir: string) {
    this.#preload = preload;
    this.#dataDir = dataDir;
  }

  supervise(base: Supervisor): Supervisor {
    if (typeof this.#preload !== "string") return base;
    return {
      ...base,
      async spawn(launch) {
        const child = await base.spawn(launch);
        void child.ended.then(() => removeSharedMemory(child.pid));
        return child;
      },
    };
  }

  /** Goes before a node's program. A jump outlasts restarts. */
  prefixOf(node: string): readonly string[] {
    if (typeof this.#preload !== "string") return [];
    if (!this.#jumps.has(node)) this.#write(node, 0);
    const file = `FAKETIME_TIMESTAMP_FILE=${this.#fileOf(node)}`;
    return ["/usr/bin/env", ...variablesOf(this.#preload), file];
  }

  of(bed: RealBed): WallClocks {
    const processesOf = (node: string): readonly number[] =>
      bed.alive(node) ? treeOf(bed.processes.child(node).pid) : [];
    const clockError = (node: string) => {
      const jump = this.#jumps.get(node) ?? { setMs: 0, seenMs: 0 };
      const isIn = (pid: number): boolean => hasRead(pid, textOf(jump.setMs));
      if (jump.seenMs !== jump.setMs && processesOf(node).some(isIn)) jump.seenMs = jump.setMs;
      return { jumpMs: jump.seenMs, driftMs: 0 };
    };
    return {
      clockError,
      requireClock: (node) => {
        if (typeof this.#preload !== "string") throw this.#preload;
        for (const pid of processesOf(node)) requireReachable(`/proc/${pid}/exe`, `node ${node}`);
      },
      setClock: async (node, { jumpMs }) => {
        const at = bed.now();
        this.#write(node, jumpMs);
        // The next fault may kill the node, and the evidence with it.
        const isDue = (): boolean => jumpMs !== 0 && bed.now() < at + SEEN_WITHIN_MS * 1_000;
        while (isDue() && clockError(node).jumpMs !== jumpMs) await pause(10);
        return at;
      },
    };
  }

  #fileOf(node: string): string {
    return join(this.#dataDir, `.${node}.clock`);
  }

  #write(node: string, setMs: number): void {
    const file = this.#fileOf(node);
    writeFileSync(`${file}.new`, `${textOf(setMs)}\n`);
    chmodSync(`${file}.new`, 0o644);
    renameSync(`${file}.new`, file);
    this.#jumps.set(node, { setMs, seenMs: 0 });
  }
}

/** An exponent in place of a decimal point, which the library would read by the server's locale. */
function textOf(ms: number): string {
  return `${ms < 0 ? "" : "+"}${ms}E-3`;
}

/** The library keeps the text that it last parsed in its static data, which follows its file. */
function hasRead(pid: number, text: string): boolean {
  const found = inFile(`/proc/${pid}/mem`, (read) => {
    const maps = readFileSync(`/proc/${pid}/maps`, "utf8").split("\n");
    const last = maps.findLastIndex((line) => line.includes("/libfaketime"));
    return maps.slice(last, last === -1 ? 0 : last + 2).some((line) => {
      const [from = 0, to = 0] = line.split(/[- ]/, 2).map((hex) => Number.parseInt(hex, 16));
      return read(from, Math.min(to - from, 65_536)).includes(`${text}\0`);
    });
  });
  return found === true;
}

/** @throws HarnessError BAD_SCENARIO for a program that reads the clock without the C library */
function requireReachable(program: string, name: string): void {
  const sections = inFile(program, (read) => {
    const head = read(0, 64);
    if (head.toString("latin1", 0, 5) !== "\x7fELF\x02" || head.readUInt16LE(62) === 0) return null;
    const names = read(Number(head.readBigUInt64LE(40)) + 64 * head.readUInt16LE(62), 64);
    return read(Number(names.readBigUInt64LE(24)), names.readUInt32LE(32)).toString("latin1");
  });
  if (sections === null || (sections.includes(".interp") && !sections.includes(".go."))) return;
  const kind = sections.includes(".go.") ? "a Go program" : "statically linked";
  throw refusal(`${name} is ${kind}, so libfaketime cannot reach its clock`);
}

/** Null if the file cannot be read, as when its process has just ended. */
function inFile<Result>(
  path: string,
  look: (read: (offset: number, length: number) => Buffer) => Result,
): Result | null {
  let fd: number | undefined;
  try {
    const file = openSync(path, "r");
    fd = file;
    return look((offset, length) => {
      const bytes = Buffer.alloc(length);
      return bytes.subarray(0, readSync(file, bytes, 0, length, offset));
    });
  } catch {
    return null;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}
