/**
 * The ABI, version 1, between a host and its guest: the WebAssembly module that a VM runs.
 * `compileGuest` checks a module against it. docs/internals/guest-abi.md describes it for guest
 * authors.
 */
import { GuestRefused } from "./guest-refused.ts";
import { signaturesOf } from "./signatures.ts";

export const ABI_VERSION = 1;

/**
 * With `ENV`, everything that a guest may import. Any other import would be an input that is
 * missing from the input log, which the standby replays.
 */
export const IMPORTS = {
  block_read: "(i32, i32, i32)",
  block_write: "(i32, i32, i32)",
  block_count: "(i32) -> i32",
  flush: "()",
  send: "(i32, i32, i32)",
  close: "(i32)",
  reset: "(i32)",
  now: "() -> i64",
  wall: "() -> i64",
  random: "(i32, i32)",
  set_timer: "(i64)",
  console: "(i32, i32)",
} as const;

/** `abort` may have any type, since it never returns. */
export const ENV = ["memory", "abort"] as const;

const EXPORTS = {
  abi_version: "() -> i32",
  input_buffer: "() -> i32",
  input_capacity: "() -> i32",
  boot: "()",
  session_open: "(i32)",
  session_data: "(i32, i32)",
  session_fin: "(i32)",
  session_reset: "(i32)",
} as const;

const OPTIONAL_EXPORTS = { tick: "()", settled: "()" } as const;

type GuestFunction = (...values: readonly number[]) => unknown;
export type GuestExports = Readonly<
  Record<keyof typeof EXPORTS, GuestFunction> &
    Record<keyof typeof OPTIONAL_EXPORTS, GuestFunction | null>
>;

/**
 * Compiles a guest and checks its imports and exports, without running it.
 *
 * @throws GuestRefused GUEST_NOT_WASM, GUEST_IMPORT, GUEST_EXPORT or GUEST_MEMORY
 */
export function compileGuest(wasm: Uint8Array): WebAssembly.Module {
  const module = compile(wasm);
  const imports = WebAssembly.Module.imports(module);
  for (const { module: from, name, kind } of imports) {
    const isMemory = from === "env" && name === "memory";
    if (isAllowed(from, name) && kind === (isMemory ? "memory" : "function")) continue;
    throw new GuestRefused("GUEST_IMPORT", `the guest imports the ${kind} ${from}.${name}`, {
      hint: "Import only what docs/internals/guest-abi.md lists: anything else could differ between two hosts.",
    });
  }
  if (!imports.some(({ kind }) => kind === "memory")) {
    throw new GuestRefused("GUEST_MEMORY", "the guest brings its own memory", {
      hint: "Import it as env.memory (AssemblyScript: --importMemory), so that the host sets its size.",
    });
  }
  const offered = WebAssembly.Module.exports(module).filter(({ kind }) => kind === "function");
  for (const name of Object.keys(EXPORTS)) {
    if (!offered.some((entry) => entry.name === name)) throw noExport(name);
  }
  checkTypes(wasm);
  return module;
}

function checkTypes(wasm: Uint8Array): void {
  const types = {
    imports: new Map(Object.entries(IMPORTS)),
    exports: new Map(Object.entries({ ...EXPORTS, ...OPTIONAL_EXPORTS })),
  };
  for (const { role, name, type } of signaturesOf(wasm)) {
    const wanted = types[role].get(name) ?? type;
    if (type === wanted) continue;
    const code = role === "imports" ? "GUEST_IMPORT" : "GUEST_EXPORT";
    throw new GuestRefused(code, `the guest ${role} ${name}${type}, not ${name}${wanted}`, {
      hint: "Declare it as docs/internals/guest-abi.md does.",
    });
  }
}

/** Exports of an instance whose module passed `compileGuest`. */
export function exportsOf(instance: WebAssembly.Instance): GuestExports {
  const required = (name: keyof typeof EXPORTS): GuestFunction => {
    const found = instance.exports[name];
    if (isGuestFunction(found)) return found;
    throw noExport(name);
  };
  const optional = (name: keyof typeof OPTIONAL_EXPORTS): GuestFunction | null => {
    const found = instance.exports[name];
    return isGuestFunction(found) ? found : null;
  };
  return {
    abi_version: required("abi_version"),
    input_buffer: required("input_buffer"),
    input_capacity: required("input_capacity"),
    boot: required("boot"),
    session_open: required("session_open"),
    session_data: required("session_data"),
    session_fin: required("session_fin"),
    session_reset: required("session_reset"),
    tick: optional("tick"),
    settled: optional("settled"),
  };
}

function noExport(name: string): GuestRefused {
  return new GuestRefused("GUEST_EXPORT", `the guest exports no function ${name}`, {
    hint: "Export every function that docs/internals/guest-abi.md does not call optional.",
  });
}

function compile(wasm: Uint8Array): WebAssembly.Module {
  try {
    return new WebAssembly.Module(wasm);
  } catch (cause) {
    throw new GuestRefused("GUEST_NOT_WASM", "the guest is no valid WebAssembly module", {
      hint: "Give a compiled .wasm file. A disk image must end in .qcow2, .raw or .img.",
      cause,
    });
  }
}

const isAllowed = (from: string, name: string): boolean =>
  from === "env"
    ? ENV.some((known) => known === name)
    : from === "faultline" && Object.hasOwn(IMPORTS, name);

const isGuestFunction = (value: unknown): value is GuestFunction => typeof value === "function";
