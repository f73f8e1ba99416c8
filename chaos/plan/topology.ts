/**
 * Validates a cluster's options and turns them into a `ClusterSpec`. One schema serves a scenario's
 * `topology`, the command-line flags and `startCluster`.
 */

import { isDeepStrictEqual } from "node:util";
import * as v from "valibot";
import { applicationSiteOf } from "../../harness/guests/compose/project/application.ts";
import { moduleOf } from "../../harness/guests/guest.ts";
import { guestAtLevel, guestOf, type LevelChoice } from "../../harness/guests/registry.ts";
import { requireFeatures } from "../../harness/guests/support.ts";
import type { SystemDefinition } from "../../harness/rig/definition.ts";
import type { ClusterSpec, Geography } from "../../harness/rig/rig.ts";
import { timingOf } from "../../harness/rig/sites.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { duration, wholeNumber } from "../../harness/support/input/quantities.ts";
import { hasCapability, systemOf } from "../../harness/systems/registry.ts";
import { forkRandom } from "../../harness/workload/random/forked-random.ts";
import { DEFAULT_POLICY } from "../../node/core/pair/contract/policy.ts";
import { SMALL_BLOCKS_MAX, VOLUME_BLOCKS_MAX } from "../../node/core/units.ts";
import { MISMATCHES, QUORUMS, RELEASES, VOLUME_BLOCKS } from "./choices.ts";
import { parseOptions } from "./problems.ts";
import { resolveSites, siteEntries } from "./sites.ts";
import { parseSystem } from "./system.ts";
import { admitVms, vmEntries } from "./vms.ts";

/** A connection's handshake takes two round trips and must end within a second. */
export const DR_RTT_MAX_MS = 400;
/** 500 MiB. The journal is as large as the volume, and a WebAssembly VM's volumes may total 1 GiB. */
const DR_VOLUME_BLOCKS_MAX = 128_000;

export const drEntries = {
  /** Adds a disaster-recovery site with this round-trip time. */
  dr: v.optional(duration({ max: DR_RTT_MAX_MS, fractions: true })),
};

/** @throws HarnessError BAD_SCENARIO */
function admitDr(spec: ClusterSpec): void {
  const need = spec.dr === undefined ? null : unmetNeed(spec);
  if (need === null) return;
  throw new HarnessError("BAD_SCENARIO", `a recovery site (dr) needs ${need}`, {
    hint: "See the limits in docs/guides/pool-and-dr.md.",
  });
}

function unmetNeed(spec: ClusterSpec): string | null {
  const { system, vms = [], peerLoss, volumeBlocks } = spec;
  if (!hasCapability({ system }, "pair")) return "a pair at Level 2 or 3";
  if (vms.length > 1) return `a cluster with one VM, not ${vms.length}`;
  if (peerLoss === "continue") return "peerLoss: preferred, because it cannot follow a split brain";
  const most = moduleOf(guestOf(spec)) === undefined ? VOLUME_BLOCKS_MAX : DR_VOLUME_BLOCKS_MAX;
  return volumeBlocks > most ? `volumeBlocks of at most ${most}` : null;
}

/** The field `policy` (docs/reference/health.md). */
export const policySchema = v.strictObject({
  slowDiskMs: v.optional(duration({ min: 20, max: 1_000 }), DEFAULT_POLICY.slowDiskMs),
  flapBackOffMaxMs: v.optional(
    duration({ min: 1_000, max: 600_000 }),
    DEFAULT_POLICY.flapBackOffMaxMs,
  ),
  resyncKBps: v.optional(wholeNumber(0, 10_000_000), DEFAULT_POLICY.resyncKBps),
  scrubKBps: v.optional(wholeNumber(0, 50_000), DEFAULT_POLICY.scrubKBps),
  guestCrashLimit: v.optional(wholeNumber(0, 1_000), DEFAULT_POLICY.guestCrashLimit),
});

/** The default memory of a VM: 4 MiB. */
export const MEMORY_PAGES = 64;

export const topologyEntries = {
  /** Number of quorum services. */
  quorum: v.optional(v.picklist(QUORUMS), "one"),
  ...siteEntries,
  policy: v.optional(policySchema),
  ...vmEntries,
  ...drEntries,
  /** A restarted quorum service grants nothing until both hosts have confirmed its state. */
  confirmAfterRestart: v.optional(v.boolean(), false),
  /** The host that runs the VM first. With `any`, the seed decides. */
  preferred: v.optional(v.picklist(["a", "b", "any"]), "any"),
  /** VM memory in pages of 64 KiB. The reference guest is built for 1 MiB to 64 MiB. */
  memoryPages: v.optional(wholeNumber(16, 1_024), MEMORY_PAGES),
  /** Volume size in blocks of 4 KiB. The default depends on the guest. */
  volumeBlocks: v.optional(wholeNumber(1, VOLUME_BLOCKS_MAX)),
  /** Without a quorum service: whether only the preferred host continues alone, or both do. */
  peerLoss: v.optional(v.picklist(["preferred", "continue"]), "preferred"),
  /** What a reply waits for at Level 3. */
  release: v.optional(v.picklist(RELEASES), "received"),
  /** What happens when the two lockstep copies of the VM diverge at Level 3. */
  mismatch: v.optional(v.picklist(MISMATCHES), "keep-active"),
  /** Extra boot time of the guest. */
  bootDelayMs: v.optional(duration(), 0),
  /** Longest random stall of the guest's thread, in the simulator. */
  stallMs: v.optional(duration({ max: 1_000 }), 0),
};

export const topologySchema = v.pipe(v.strictObject(topologyEntries), resolveSites());
/** The topology fields of docs/reference/scenarios.md. */
export type TopologyOptions = v.InferInput<typeof topologySchema>;
type Run = Pick<ClusterSpec, "seed" | "level" | "system" | "options" | "guest">;

export function clusterSpec(
  topology: v.InferOutput<typeof topologySchema>,
  { seed, level, ...system }: Run,
): ClusterSpec {
  const definition = systemOf(system);
  refuseOtherSettings({ ...topology, level }, definition);
  const preferred = definition.settings?.includes("preferred") === false ? "a" : topology.preferred;
  const random = forkRandom(seed, "plan/preferred").below(2) === 0 ? "a" : "b";
  const hasApplicationAtB =
    guestOf(system).hasApplication === true && applicationSiteOf(system) === "b";
  const spec: ClusterSpec = admitVms({
    ...withGuestDefaults(topology, { ...system, level }),
    ...(hasApplicationAtB && { switches: "two" as const }),
    ...parseSystem(system),
    seed,
    level,
    preferred: preferred === "any" ? random : preferred,
  });
  requireFeatures(guestOf(spec), spec);
  admitDr(spec);
  if (spec.volumeBlocks > SMALL_BLOCKS_MAX && moduleOf(guestOf(spec)) !== undefined) {
    const message = `topology.volumeBlocks must be at most ${SMALL_BLOCKS_MAX} for this guest`;
    const hint = "A WebAssembly guest holds its volume in memory. A native guest can have 16 GiB.";
    throw new HarnessError("BAD_SCENARIO", message, { hint });
  }
  definition.validate?.(spec);
  guestOf(spec).validate?.(spec);
  return spec;
}

export function withGuestDefaults<Fields extends Geography & { volumeBlocks?: number | undefined }>(
  topology: Fields,
  choice: LevelChoice,
): Fields & { readonly volumeBlocks: number } {
  const { volumeBlocks = VOLUME_BLOCKS, failureTimeout = 0 } = guestAtLevel(choice).defaults ?? {};
  const isLeftOut = (topology.failureTimeout ?? topology.lease) === undefined;
  return {
    ...topology,
    volumeBlocks: topology.volumeBlocks ?? volumeBlocks,
    ...(isLeftOut && failureTimeout > timingOf(topology).silence ? { failureTimeout } : {}),
  };
}

/**
 * Reads the topology fields among flags or API options. There, `sites` is another name for
 * `switches`, and host a is preferred by default.
 *
 * @throws HarnessError BAD_SCENARIO
 */
export function parseClusterSpec(options: object, run: Run): ClusterSpec {
  const switches = "sites" in options ? options.sites : undefined;
  const schema = v.pipe(
    v.object(topologyEntries),
    v.check(
      (fields) => switches === undefined || fields.switches === switches,
      "sites and switches differ",
    ),
    resolveSites(),
  );
  // A Compose file cannot omit a flag conditionally, so it passes `off`.
  const isDrOff = "dr" in options && options.dr === "off";
  const given = { preferred: "a", switches, ...options, ...(isDrOff ? { dr: undefined } : {}) };
  return clusterSpec(
    parseOptions(schema, given, "See Topology in docs/reference/scenarios.md."),
    run,
  );
}

/** A field that does not apply to the system must keep its default. */
function refuseOtherSettings(fields: object, { name, settings }: SystemDefinition): void {
  if (settings === undefined) return;
  const defaults: Record<string, unknown> = {
    ...withGuestDefaults(v.parse(topologySchema, {}), {}),
    level: 2,
  };
  const surplus = Object.entries(fields).filter(([field, value]) => {
    if (value === undefined || settings.some((setting) => setting === field)) return false;
    return field === "preferred" ? value === "b" : !isDeepStrictEqual(value, defaults[field]);
  });
  if (surplus.length === 0) return;
  const message = `${name} does not support ${surplus.map(([field]) => field).join(", ")}`;
  throw new HarnessError("BAD_SCENARIO", message, {
    hint: "Set the system's own options instead.",
  });
}
