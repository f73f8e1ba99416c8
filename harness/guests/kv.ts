/**
 * Defines the default guest, the application that a protected VM runs. It is a key-value store in
 * WebAssembly (node/guests/kv).
 */
import { builtFile } from "../support/package-paths.ts";
import type { WasmGuest } from "./guest.ts";
import { supportExcept } from "./support.ts";

export const kv: WasmGuest = {
  kind: "wasm",
  name: "kv",
  summary: "a key-value store that speaks the Redis protocol (the default)",
  ...supportExcept({}),
  handshake: { protocol: "redis" },
  wasm: () => builtFile("node/guests/kv.wasm"),
};
