/** Makes a guest definition of a user's WebAssembly module (`--guest ./my.wasm`). */
import { readFileSync, statSync } from "node:fs";
import { basename } from "node:path";
import { compileGuest } from "../../node/machine/abi.ts";
import { GuestRefused } from "../../node/machine/guest-refused.ts";
import { createMachineFactory } from "../../node/machine/machine.ts";
import { HarnessError, messageOf } from "../support/errors.ts";
import type { WasmGuest } from "./guest.ts";
import { supportExcept } from "./support.ts";

const MODULE_BYTES_MAX = 256 * 1024 * 1024;

/** The guest that a stored plan names. Its file is not read, and may no longer exist. */
export function recordedGuest(path: string): WasmGuest {
  return {
    kind: "wasm",
    name: basename(path),
    summary: path,
    ...supportExcept({
      compose: { why: "containers cannot read its file", instead: "Use --bed local." },
    }),
    wasm: () => path,
  };
}

/** @throws HarnessError BAD_SCENARIO unless the file is a module for the guest ABI */
export function loadWasmGuest(path: string): WasmGuest {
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
