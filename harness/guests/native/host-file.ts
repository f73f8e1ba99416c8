/**
 * Turns a native guest, an unmodified program on the mirrored disk, into the plain data in a host's
 * configuration file. The host is another process, so the guest's `command` and `install` functions
 * are evaluated here.
 */
import * as v from "valibot";
import { DATA_DIR } from "../../../node/block/sandbox-script.ts";
import type { NativeFile } from "../../../node/ports/process-file.ts";
import { requireMountTools, withSystemFolders } from "../../bed/process/mount-tools.ts";
import type { StartContext } from "../../rig/definition.ts";
import type { AdapterOptions } from "../../servers/adapter/adapter.ts";
import { installedVersion, pathOf } from "../../servers/adapter/programs.ts";
import { HarnessError, messageOf } from "../../support/errors.ts";
import type { GuestNode, HostedProgram } from "./contract.ts";
import { requireIsolationTools } from "./isolation-tools.ts";

type Env = StartContext["env"];

export const START_TIMEOUT_MS = 60_000;
/** Where the relay to an isolated program listens on its host's address. */
const RELAY_PORT = 7_483;

/**
 * The program's version, if it reports one.
 *
 * @throws HarnessError SERVER_NOT_FOUND if the program or a mount tool is missing
 */
export function requireInstalled(program: HostedProgram, env: Env): Promise<string | undefined> {
  requireMountTools(env);
  if (program.folders === undefined) return installedVersion(program, env);
  requireIsolationTools(env);
  // It keeps its access to the user's files, so `nobody` need not reach the program.
  return installedVersion({ ...program, unprivileged: false }, env);
}

/** @throws HarnessError BAD_SCENARIO if `command` or `install` throws or returns no command */
export function nativeFileOf(
  program: HostedProgram,
  host: Pick<NativeFile, "logFile" | "isolation"> & { readonly address: string; readonly env: Env },
  options: AdapterOptions,
): NativeFile {
  const { name, port, startTimeoutMs = START_TIMEOUT_MS } = program;
  const { address, isolation } = host;
  const listen = { address, port: isolation === undefined ? port : RELAY_PORT };
  const node =
    isolation === undefined
      ? { address, port, dir: DATA_DIR, options }
      : { address: "127.0.0.1", port, dir: isolation.dataDir, options };
  return {
    name,
    install: program.install === undefined ? undefined : wordsOf(program, "install", node),
    command: wordsOf(program, "command", node),
    path: withSystemFolders(pathOf(program, host.env)),
    isUnprivileged: program.unprivileged === true,
    isolation,
    listen,
    ...pingOfProgram(program),
    startMs: startTimeoutMs,
    waitsForProgress: program.waitsForProgress ?? program.startTimeoutMs === undefined,
    logFile: host.logFile,
  };
}

export function pingOfProgram({
  ping = "",
  ready,
  handshake,
}: Partial<HostedProgram>): Pick<NativeFile, "ping" | "ready" | "handshake"> {
  return {
    ping: Buffer.from(ping).toString("hex"),
    ready: ready === undefined ? null : { source: ready.source, flags: ready.flags },
    handshake,
  };
}

const commandSchema = v.pipe(v.array(v.pipe(v.string(), v.excludes("\0"))), v.nonEmpty());

function wordsOf(program: HostedProgram, member: "command" | "install", node: GuestNode): string[] {
  try {
    const words = program[member]?.(node);
    if (v.is(commandSchema, words)) return words;
    throw new Error("it must return the program and its arguments as an array of strings");
  } catch (cause: unknown) {
    const message = `${member}() of the guest ${program.name} failed: ${messageOf(cause)}`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: "See docs/guides/guests.md.", cause });
  }
}
