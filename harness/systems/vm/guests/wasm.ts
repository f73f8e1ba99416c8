/** The WebAssembly guests: the built-in ones, and a user's module. */
import { readFileSync, statSync } from "node:fs";
import { basename } from "node:path";
import { compileGuest } from "../../../../node/machine/abi.ts";
import { GuestRefused } from "../../../../node/machine/guest-refused.ts";
import { createMachineFactory } from "../../../../node/machine/machine.ts";
import { checkIntegrity } from "../../../check/integrity.ts";
import { HarnessError, messageOf } from "../../../support/errors.ts";
import { builtFile } from "../../../support/package-paths.ts";
import type { GuestDefinition } from "./guest.ts";

export const kv: GuestDefinition = {
  name: "kv",
  summary: "a key-value store that speaks the Redis protocol (the default)",
  beds: ["local", "sim", "compose"],
  wasm: () => builtFile("node/guests/kv.wasm"),
};

const MINIMUM = { memoryPages: 32, volumeBlocks: 64 } as const;

/** SQLite in WebAssembly: node/guests/sqlite. */
export const sqlite: GuestDefinition = {
  name: "sqlite",
  summary: 'SQLite 3.50 in WebAssembly; reach it with redis-cli SQL "..."',
  beds: ["local", "sim", "compose"],
  wasm: () => builtFile("node/guests/sqlite.wasm"),
  client: { dialect: "sqlite" },
  probePeriodMs: 10,
  validate(spec) {
    for (const field of ["memoryPages", "volumeBlocks"] as const) {
      if (spec[field] >= MINIMUM[field]) continue;
      const message = `sqlite needs ${field} of at least ${MINIMUM[field]}, got ${spec[field]}`;
      throw new HarnessError("BAD_SCENARIO", message, { hint: `Raise topology.${field}.` });
    }
  },
  check: ({ events }) => [checkIntegrity(events)],
};

const MODULE_BYTES_MAX = 256 * 1024 * 1024;

/** The guest that a stored plan names. Its file is not read, and may no longer exist. */
export function recordedGuest(path: string): GuestDefinition {
  return {
    name: basename(path),
    summary: path,
    // Containers cannot read the file.
    beds: ["local", "sim"],
    wasm: () => path,
  };
}

/** @throws HarnessError BAD_SCENARIO unless the file is a module for the guest ABI */
export function loadWasmGuest(path: string): GuestDefinition {
  const wasm = readModule(path);
  unlessRefused(path, () => compileGuest(wasm));
  const fitting = new Set<number>();
  return {
    ...recordedGuest(path),
    validate({ memoryPages }) {
      if (fitting.has(memoryPages)) return;
      const spec = { guest: path, memoryPages, volumes: [] };
      unlessRefused(path, () => createMachineFactory(wasm, spec).start([]));
      fitting.add(memoryPages);
    },
  };
}

function readModule(path: string): Uint8Array {
  try {
    const stat = statSync(path);
    if (!stat.isFile()) throw new Error("it is not a file");
    if (stat.size > MODULE_BYTES_MAX) throw new Error("it is larger than 256 MiB");
    return readFileSync(path);
  } catch (cause: unknown) {
    throw new HarnessError("BAD_SCENARIO", `cannot read the guest ${path}: ${messageOf(cause)}`, {
      hint: "Give --guest a compiled .wasm file. A disk image must end in .qcow2, .raw or .img.",
      cause,
    });
  }
}

function unlessRefused(path: string, attempt: () => unknown): void {
  try {
    attempt();
  } catch (cause: unknown) {
    if (!(cause instanceof GuestRefused)) throw cause;
    const message = `${basename(path)}: ${cause.message}`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: cause.hint, cause });
  }
}
