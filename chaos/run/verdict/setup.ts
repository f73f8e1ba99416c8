/**
 * What the judge knows of a run's system, guest and workload. The runner derives it from their
 * definitions and stores it as `setup.json`, so the judge needs none of their code.
 */
import * as v from "valibot";
import type { Checker } from "../../../harness/check/checker.ts";
import type { CheckResult } from "../../../harness/record/types.ts";
import type {
  SystemFindings,
  SystemRecord,
  VmFindings,
  VmRecord,
} from "../../../harness/rig/definition.ts";
import type { Topology } from "../../../harness/rig/system.ts";

const names = v.array(v.string());
const link = v.looseObject({ id: v.string(), dialler: v.string(), listener: v.string() });
const topology = v.looseObject({
  hosts: names,
  services: names,
  links: v.array(link),
  vms: v.optional(v.pipe(names, v.minLength(1))),
});

export const setupSchema = v.object({
  schema: v.number(),
  /** Of the plan's fields that the rest follows from. */
  planDigest: v.string(),
  system: v.string(),
  /** Null if the plan or the VM decides the level. */
  level: v.nullable(v.number()),
  topology: v.custom<Topology>((value) => v.is(topology, value)),
  vms: v.array(
    v.object({
      vm: v.string(),
      level: v.picklist([2, 3]),
      preferred: v.picklist(["a", "b"]),
      startsUnprotected: v.boolean(),
    }),
  ),
  hostsVms: v.boolean(),
  /** Its nodes are third-party servers. */
  isServer: v.boolean(),
  isRandomOnServer: v.boolean(),
  /** Its client has a write, so the probe leaves data to check. */
  canWrite: v.boolean(),
  failureTimeoutMs: v.number(),
  /** The longest time from a primary's failure until another node serves. */
  failoverMs: v.number(),
  /** What each wait allows for the guest's start, beyond the deadline. */
  startMs: v.number(),
  guest: v.string(),
  /** The user's services run in an emulator, which they would not have in production. */
  isEmulated: v.boolean(),
  /** See `WorkloadTraits`. */
  data: v.picklist(["keys", "ids", "none"]),
  hasApplication: v.boolean(),
});

export type Setup = v.InferOutput<typeof setupSchema>;

/** The checkers that a system, its guest and a built-in workload bring. Each reads only the record. */
export interface OwnCheckers {
  readonly system: (record: SystemRecord) => SystemFindings | undefined;
  /** The results of `system` that also count in an unfinished run. */
  readonly safetyChecks: readonly string[];
  readonly vm: (record: VmRecord) => VmFindings | undefined;
  readonly guest: (record: SystemRecord) => CheckResult | readonly CheckResult[];
  readonly workload: readonly Checker[];
}
