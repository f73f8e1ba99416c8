/**
 * Defines `--guest sqlite`, which makes SQLite the application of the protected VM. It refuses a VM
 * with too little memory or disk.
 */
import { checkIntegrity } from "../check/durability/integrity.ts";
import { HarnessError } from "../support/errors.ts";
import { builtFile } from "../support/package-paths.ts";
import type { WasmGuest } from "./guest.ts";
import { supportExcept } from "./support.ts";

const MINIMUM = { memoryPages: 32, volumeBlocks: 64 } as const;

/** SQLite in WebAssembly: node/guests/sqlite. */
export const sqlite: WasmGuest = {
  kind: "wasm",
  name: "sqlite",
  summary: 'SQLite 3.50 in WebAssembly; reach it with redis-cli SQL "..."',
  ...supportExcept({}),
  handshake: { protocol: "redis" },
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
