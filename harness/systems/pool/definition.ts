/**
 * Defines the system `pool` (Level 1): hosts that restart a failed host's VMs from shared storage.
 * ../registry.ts lists it, and the harness reads it to start a pool and check its runs.
 */

import { POOL_TICK, poolTiming } from "../../../node/core/pool/timing.ts";
import { topologyOf } from "../../bed/local/address-plan.ts";
import { withoutBackOffs, withoutGuestTime } from "../../check/pool/back-offs.ts";
import { checkFencing, checkOneInstance } from "../../check/pool/exclusion.ts";
import { checkPoolLiveness, checkRestartBound, poolOutages } from "../../check/pool/liveness.ts";
import { bootsIn, poolPeriods } from "../../check/pool/periods.ts";
import { nativeFindings } from "../../guests/native/findings.ts";
import { bootMsOf } from "../../guests/registry.ts";
import type { SystemDefinition, SystemFindings, SystemRecord } from "../../rig/definition.ts";
import type { ClusterSpec } from "../../rig/rig.ts";
import { moveDisk, requireSameVm } from "./move-disk.ts";
import { poolConfigOf, poolMembersOf, poolOptions, validatePool } from "./options.ts";
import { nativeScenario, randomScenario } from "./random-scenario.ts";

/** Time allowed for reading the disk, booting the bundled guest and reconnecting a client. */
const BOOT_ALLOWANCE_MS = 250;

export const pool: SystemDefinition = {
  name: "pool",
  summary: "2 to 16 hosts that restart VMs from shared storage (Level 1)",
  level: 1,
  capabilities: ["vm"],
  options: poolOptions,
  validate: validatePool,
  topology: (spec) => topologyOf(poolMembersOf(spec)),
  start: {
    sim: async (spec, context) => (await import("./sim-pool.ts")).startSimPool(spec, context),
    local: async (spec, context) =>
      (await import("./real-pool.ts")).startRealPool("local", spec, context),
    compose: async (spec, context) =>
      (await import("./real-pool.ts")).startRealPool("compose", spec, context),
  },
  check,
  safetyChecks: ["one-instance", "fencing"],
  random: { scenario: randomScenario, nativeScenario },
  vms: {
    failureTimeoutMs: (spec) => poolTiming(poolConfigOf(spec).timeout).timeout,
    migration: { moveData: moveDisk, requireSameVm },
  },
  contenders: { level1: (step) => ({ steps: [step] }) },
  timing: {
    timeouts(spec) {
      const { heartbeat, timeout, restartDelay } = poolTiming(poolConfigOf(spec).timeout);
      return { heartbeat, "failure timeout": timeout, "restart delay": restartDelay };
    },
    unnoticedMs: (spec) => 2 * poolConfigOf(spec).timeout,
  },
};

/** The longest downtime after a host failure, as derived in docs/internals/protocol/pool.md. */
export function restartBoundMs(spec: ClusterSpec): number {
  const { timeout, vms } = poolConfigOf(spec);
  const exchange = poolTiming(timeout).heartbeat + POOL_TICK + 2 * spec.linkDelayMs;
  return Math.ceil(timeout + (8 + vms.length) * exchange + bootMsOf(spec) + BOOT_ALLOWANCE_MS);
}

function check(record: SystemRecord): SystemFindings {
  const { spec, events, isSimulated } = record;
  const { hosts, vms, timeout } = poolConfigOf(spec);
  const largest = Math.max(...vms.map(({ memoryPages }) => memoryPages));
  const vmsPerHost = Math.floor((hosts[0]?.memoryPages ?? 0) / largest);
  const periods = poolPeriods(record, {
    vms: vms.map(({ vm }) => vm),
    spareHosts: hosts.length - Math.ceil(vms.length / vmsPerHost),
  });
  const required = periods && withoutBackOffs(periods, events, poolTiming(timeout).guestBackOff);
  const boundMs = restartBoundMs(spec);
  const boots = bootsIn(events);
  const native = nativeFindings(record);
  return {
    ...native,
    checks: [
      ...(native?.checks ?? []),
      checkOneInstance(events),
      checkFencing(events),
      // A busy machine delays real processes, so only the looser `liveness` applies to them.
      ...(isSimulated ? [checkRestartBound(required, boundMs)] : []),
      checkPoolLiveness(withoutGuestTime(required ?? [], record), 2 * boundMs),
    ],
    unavailableByDesign: poolOutages(periods ?? []),
    figures: {
      ...native?.figures,
      vmReboots: boots.length - new Set(boots.map(({ vm }) => vm)).size,
    },
  };
}
