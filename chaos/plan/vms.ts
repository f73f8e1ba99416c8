/**
 * Schemas for the topology fields `vms` and `hardware`, and admission control: `admitVms` refuses a
 * cluster whose VMs overcommit a host, or need lockstep (Level 3) across processor families.
 */
import * as v from "valibot";
import type { ClusterSpec } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { valueOrMapping, wholeNumber } from "../../harness/support/input/quantities.ts";
import { vmsOf } from "../../harness/vm/vms.ts";
import { needsOf, Reservations } from "../../node/core/admission/reservations.ts";
import { levelSchema } from "./steps.ts";

const VMS_MAX = 32;
const COUNT = `must list 1 to ${VMS_MAX} VMs`;

const vm = v.strictObject({
  level: v.optional(levelSchema),
  preferred: v.optional(v.picklist(["a", "b"])),
  protected: v.optional(v.boolean()),
});
type Vms = readonly v.InferOutput<typeof vm>[];

const hardware = v.strictObject({
  memoryMiB: v.optional(wholeNumber()),
  diskMiB: v.optional(wholeNumber()),
  processor: v.optional(
    v.pipe(v.string(), v.regex(/^[a-z0-9][\w.-]{0,63}$/i, "must be a name such as arm64")),
  ),
});

export const vmEntries = {
  /** A number of VMs, or a list with each one's settings. They are named vm1, vm2 and so on. */
  vms: v.optional(
    v.pipe(
      valueOrMapping(
        wholeNumber(1, VMS_MAX),
        v.pipe(v.array(vm), v.minLength(1, COUNT), v.maxLength(VMS_MAX, COUNT)),
      ),
      v.transform(
        (vms): Vms => (typeof vms === "number" ? Array.from({ length: vms }, () => ({})) : vms),
      ),
    ),
  ),
  /** What each host offers its VMs. */
  hardware: v.optional(v.strictObject({ a: v.optional(hardware), b: v.optional(hardware) })),
};

/** @throws HarnessError BAD_SCENARIO unless the hosts can start with these VMs */
export function admitVms(spec: ClusterSpec): ClusterSpec {
  const why = overcommit(spec, "a") ?? overcommit(spec, "b") ?? mismatch(spec);
  if (why === null) return spec;
  throw new HarnessError("BAD_SCENARIO", why, { hint: "See docs/reference/vms.md." });
}

function overcommit(spec: ClusterSpec, host: string): string | null {
  const reservations = new Reservations(spec.hardware?.[host] ?? {});
  const needs = needsOf(spec.memoryPages, [{ blocks: spec.volumeBlocks }]);
  for (const { vm, preferred, startsUnprotected } of vmsOf(spec)) {
    if (startsUnprotected && preferred !== host) continue;
    const shortage = reservations.shortage(vm, needs);
    if (shortage !== null) return `host ${host} ${shortage}`;
    reservations.hold(vm, needs);
  }
  return null;
}

function mismatch(spec: ClusterSpec): string | null {
  const [a, b] = ["a", "b"].map((host) => spec.hardware?.[host]?.processor);
  const inLockstep = vmsOf(spec).find(
    ({ level, startsUnprotected }) => level === 3 && !startsUnprotected,
  );
  if (inLockstep === undefined || a === undefined || b === undefined || a === b) return null;
  return `${inLockstep.vm} needs one processor family for Level 3, but a has ${a} and b has ${b}`;
}
