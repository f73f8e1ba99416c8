/**
 * The entry point of every node process: `node main.js --file <process file> [--guard none]`. Once
 * all ports are bound, it prints one line to stdout: `ready {"pid":…}`. It exits when stdin closes,
 * because that means its parent is gone. The reason for an exit is on stderr and in the exit status
 * (EXIT in wire/control.ts).
 *
 * The process file is its JSON configuration, and selects its role: host, quorum service, switch
 * (which forwards clients to the active host) or member of a shared-storage pool.
 */

import { parseArgs } from "node:util";
import { InvariantViolation } from "./core/invariant.ts";
import { runHost } from "./io/host/host-process.ts";
import { runPoolProcess } from "./io/pool/pool-process.ts";
import { runQuorum } from "./io/quorum/quorum-process.ts";
import { serveControl } from "./io/shared/control/control-server.ts";
import type { RunningRole } from "./io/shared/control/running-process.ts";
import type { Self } from "./io/shared/net/handshake-server.ts";
import { shiftClock } from "./io/shared/process/clock.ts";
import { codeOf, EndProcess } from "./io/shared/process/end-process.ts";
import { readProcessFile, readSecret } from "./io/shared/process/process-file.ts";
import { createReporter, type Reporter } from "./io/shared/process/reporter.ts";
import { runSwitch } from "./io/switch/switch-process.ts";
import type { ProcessFile } from "./ports/process-file.ts";
import { CLOCK_OFFSET_VARIABLE, EXIT, type ExitName } from "./wire/control.ts";

/**
 * Frames that carry a block are allocated from slabs of this size. A separate buffer for each would
 * cost more to allocate than to fill.
 */
const SLAB_BYTES = 256 * 1_024;

let reporter: Reporter | null = null;
let role: RunningRole | null = null;

function end(exit: ExitName, why: string): never {
  reporter?.event("ended", { exit, why });
  process.exit(EXIT[exit]);
}

function fatal(error: unknown): never {
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  process.stderr.write(`${error instanceof EndProcess ? error.message : text}\n`);
  reporter?.log.error({ error: text }, "fatal");
  if (error instanceof EndProcess) return end(error.exit, error.message);
  if (error instanceof InvariantViolation) {
    reporter?.event("invariant", { rule: error.message });
    return end("invariant", error.message);
  }
  return end("uncaught", codeOf(error));
}

function endAsked(why: string): never {
  role?.beforeExit?.();
  return end("asked", why);
}

function readArguments(): { readonly file: string; readonly isGuarded: boolean } {
  try {
    const { values } = parseArgs({
      options: { file: { type: "string" }, guard: { type: "string", default: "stdin" } },
    });
    if (values.file === undefined) throw new Error("--file is missing");
    if (values.guard !== "stdin" && values.guard !== "none") {
      throw new Error('--guard is "none", or not given');
    }
    return { file: values.file, isGuarded: values.guard === "stdin" };
  } catch (error: unknown) {
    throw new EndProcess(
      "badFile",
      `usage: main.js --file <path> [--guard none]: ${codeOf(error)}`,
    );
  }
}

/** Exits with the parent process: when stdin ends or an output pipe closes. */
function watchStarter(isGuarded: boolean): void {
  const onPipeError = (): void => {
    if (isGuarded) end("orphaned", "the output pipe closed");
  };
  process.stdout.on("error", onPipeError);
  process.stderr.on("error", onPipeError);
  if (!isGuarded) return;
  const onGone = (): never => end("orphaned", "the guard pipe closed");
  process.stdin.on("end", onGone).on("close", onGone).on("error", onGone).resume();
}

function selfOf(file: ProcessFile): Self {
  const base = { cluster: file.cluster, secret: readSecret(file.secretFile) };
  switch (file.role) {
    case "host":
      return { ...base, role: file.role, name: file.host };
    case "quorum":
      return { ...base, role: file.role, name: file.service };
    case "switch":
      return { ...base, role: file.role, name: file.switch };
    case "pool":
      return { ...base, role: "host", name: file.name };
  }
}

function runRole(file: ProcessFile, self: Self, to: Reporter): Promise<RunningRole> {
  const common = { self, reporter: to, fatal };
  switch (file.role) {
    case "host":
      return runHost({ ...common, file });
    case "quorum":
      return runQuorum({ ...common, file });
    case "switch":
      return runSwitch({ ...common, file });
    case "pool":
      return runPoolProcess({ ...common, file });
  }
}

async function start(): Promise<void> {
  const { file: path, isGuarded } = readArguments();
  watchStarter(isGuarded);
  const file = readProcessFile(path);
  const self = selfOf(file);
  const to = createReporter(file.logFile);
  reporter = to;
  // Bind this first: the address acts as a lock against a second process with the same name.
  await serveControl({
    file,
    self,
    reporter: to,
    running: () => role,
    exit: () => end("asked", "control channel"),
  });
  to.event("started", {
    role: file.role,
    name: self.name,
    pid: process.pid,
    node: process.version,
  });
  role = await runRole(file, self, to);
  process.stdout.write(`ready ${JSON.stringify({ pid: process.pid })}\n`);
}

Buffer.poolSize = SLAB_BYTES;
shiftClock(Number(process.env[CLOCK_OFFSET_VARIABLE] ?? 0));
process.on("uncaughtException", fatal);
process.on("SIGTERM", () => endAsked("SIGTERM"));
process.on("SIGINT", () => endAsked("SIGINT"));
start().catch(fatal);
