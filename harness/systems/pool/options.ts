/**
 * The options of a pool (Level 1), whose hosts restart VMs from shared storage. Validates them, and
 * derives the pool's configuration, nodes and links for simulated and real runs.
 */

import * as v from "valibot";
import { type PoolConfig, STORAGE } from "../../../node/core/pool/contract.ts";
import {
  admit,
  POOL_HOSTS_MAX,
  POOL_VMS_MAX,
  PRIORITIES,
} from "../../../node/core/pool/planner.ts";
import { defaultPoolTimeout } from "../../../node/core/pool/timing.ts";
import type { Members } from "../../bed/local/address-plan.ts";
import { isNative, simulatedTraitsOf } from "../../guests/guest.ts";
import { guestOf } from "../../guests/registry.ts";
import { vmName } from "../../record/by-vm.ts";
import type { ClusterSpec, SiteName } from "../../rig/rig.ts";
import { assumedDistance } from "../../rig/sites.ts";
import { HarnessError } from "../../support/errors.ts";
import { wholeNumber } from "../../support/input/quantities.ts";
import { pairsOf, route, routesBetween, switchesIn } from "../../vm/routes.ts";
import { vmNamesOf } from "../../vm/vms.ts";

/** A page of VM memory has 64 KiB. */
export const PAGES_PER_MIB = 16;
/** The topology settings that only a pair has. */
const PAIR_ONLY = /^(lease|quorumSite|quorumRtt|hardware|policy|dr)$/;
const HOST_NAMES = "abcdefghijklmnop".split("");

const vmSchema = v.strictObject({
  /** Default: the topology's `memoryPages`. */
  memoryMiB: v.optional(wholeNumber(1, 64)),
  priority: v.optional(v.picklist(PRIORITIES), "normal"),
});
const VM_COUNT = `must list 1 to ${POOL_VMS_MAX} VMs`;

export const poolOptions = {
  hosts: v.optional(wholeNumber(2, POOL_HOSTS_MAX), 3),
  /** Simultaneous host failures for which capacity is reserved. */
  tolerate: v.optional(wholeNumber(0, POOL_HOSTS_MAX - 1), 1),
  hostMemoryMiB: v.optional(wholeNumber(1, 1_024), 64),
  /** Default: as many `normal` VMs as the topology has. */
  vms: v.optional(
    v.pipe(v.array(vmSchema), v.minLength(1, VM_COUNT), v.maxLength(POOL_VMS_MAX, VM_COUNT)),
  ),
};

export function optionsOf(
  spec: ClusterSpec,
): v.InferOutput<v.ObjectSchema<typeof poolOptions, undefined>> {
  return v.parse(v.object(poolOptions), spec.options ?? {});
}

export function hostNames(count: number): readonly string[] {
  return HOST_NAMES.slice(0, count);
}

export function poolConfigOf(spec: ClusterSpec): PoolConfig {
  const {
    hosts,
    hostMemoryMiB,
    vms = vmNamesOf(spec).map(() => v.parse(vmSchema, {})),
  } = optionsOf(spec);
  return {
    hosts: hostNames(hosts).map((host) => ({ host, memoryPages: hostMemoryMiB * PAGES_PER_MIB })),
    vms: vms.map(({ memoryMiB, priority }, index) => ({
      vm: vmName(index),
      memoryPages: memoryMiB === undefined ? spec.memoryPages : memoryMiB * PAGES_PER_MIB,
      priority,
    })),
    volumes: [{ id: 0, blocks: spec.volumeBlocks }],
    timeout: spec.failureTimeout ?? defaultPoolTimeout(assumedDistance(spec).peer),
    bootDelay: spec.bootDelayMs,
    ...((isNative(guestOf(spec)) || simulatedTraitsOf(guestOf(spec))?.readsDisk === true) && {
      readsDisk: true,
    }),
  };
}

/** @throws HarnessError BAD_SCENARIO for a setting that only a pair has, or a VM too many */
export function validatePool(spec: ClusterSpec): void {
  const given = Object.entries(spec).find(
    ([key, value]) => PAIR_ONLY.test(key) && value !== undefined,
  )?.[0];
  const isPerVm = spec.vms?.some((vm) => vm.level !== undefined || vm.protected === false) === true;
  if (given !== undefined || isPerVm) {
    const hint = "Leave it out. docs/guides/pool-and-dr.md lists the settings of a pool.";
    const message = `${given ?? "protection per VM"} does not apply at Level 1`;
    throw new HarnessError("BAD_SCENARIO", message, { hint });
  }
  requireCapacity(spec);
}

/** @throws HarnessError BAD_SCENARIO for a VM that would break the pool's failure tolerance */
function requireCapacity(spec: ClusterSpec): void {
  const { hosts, vms } = poolConfigOf(spec);
  const { tolerate, hostMemoryMiB } = optionsOf(spec);
  if (vms.length > POOL_VMS_MAX) {
    const message = `a pool runs at most ${POOL_VMS_MAX} VMs, got ${vms.length}`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: "Use fewer VMs." });
  }
  if (tolerate >= hosts.length) {
    const message = `tolerate must be less than the ${hosts.length} hosts, got ${tolerate}`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: "One host must survive." });
  }
  const admission = admit(hosts, vms, tolerate);
  if (admission.ok) return;
  const pool = `${hosts.length} hosts of ${hostMemoryMiB} MiB`;
  const why =
    admission.tolerated < 0
      ? `it does not fit on ${pool}`
      : `with it, ${pool} tolerate ${admission.tolerated} of the ${tolerate} required host failures`;
  throw new HarnessError("BAD_SCENARIO", `${admission.vm} is refused: ${why}`, {
    hint: "Add hosts or host memory, tolerate fewer failures, or make a VM best-effort.",
  });
}

/** With two sites, the hosts alternate between them and the storage is at site a. */
export function poolMembersOf(spec: ClusterSpec): Members {
  const config = poolConfigOf(spec);
  const hosts = config.hosts.map(({ host }) => host);
  const switches = switchesIn(spec);
  const members = { hosts, services: [STORAGE], switches, vms: config.vms.map(({ vm }) => vm) };
  const routes = [
    ...pairsOf(hosts).map(([lower, higher]) => route(higher, lower, "mgmt")),
    ...routesBetween(hosts, [STORAGE], "storage"),
    ...routesBetween(hosts, switches, "lan"),
  ];
  const sites = Object.fromEntries<SiteName>([
    [STORAGE, "a"],
    ...hosts.map((host, index) => [host, index % 2 === 0 ? "a" : "b"] as const),
  ]);
  return {
    ...members,
    routes,
    roles: { [STORAGE]: "shared" },
    ...(switches.length > 1 ? { sites } : {}),
  };
}
