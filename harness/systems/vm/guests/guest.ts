/** A guest is the application that a protected VM runs. */
import type { BedName } from "../../../record/beds.ts";
import type { CheckResult } from "../../../record/types.ts";
import type { SystemRecord } from "../../../rig/definition.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";

export interface GuestDefinition {
  /** Also identifies the data on its volume: hosts and data folders refuse another name. */
  readonly name: string;
  /** One line for `faultline list`. */
  readonly summary: string;
  readonly beds: readonly BedName[];
  /** Path of its WebAssembly module. */
  wasm(): string;
  /** Throws BAD_SCENARIO for a cluster that the guest cannot run on. */
  validate?(spec: ClusterSpec): void;
  /** The guest's own checkers. They run on every record. */
  check?(record: SystemRecord): readonly CheckResult[];
}
