/** The warnings that follow from the flags of `faultline limits`, before anything is measured. */

import { isNative } from "../../../../harness/guests/guest.ts";
import { guestOf } from "../../../../harness/guests/registry.ts";
import { RTO_MIN_MS } from "../../../../harness/rig/rig.ts";
import { readDuration } from "../../../../harness/support/input/duration.ts";
import { systemOf } from "../../../../harness/systems/registry.ts";
import type { SweepFlags } from "./flags.ts";
import type { Method } from "./method.ts";

const HASTY = `A lost packet can stall a connection for over ${RTO_MIN_MS} ms, and so cause false failovers that a short test misses. Try --failure-timeout 1s.`;
const HELD_READS =
  "Under load (--rate), this guest's reads wait for other clients' writes, also at Level 2.";
const UNCACHED_READS =
  "A read that misses this guest's cache can wait a round trip behind another process's flush. A test on little data does not show that.";
const ONE_WRITE =
  "A transaction ran as a read for each statement and one write for its commit. Use --workload to time real transactions.";

export function cautionsOf(flags: SweepFlags, method: Method): string[] {
  const { impairment, request, isDatabase, flush } = method;
  const guest = systemOf(flags).vms === undefined ? undefined : guestOf(flags);
  const timeoutMs = readDuration(flags.failureTimeout ?? "0") ?? 0;
  const isHasty =
    (impairment?.lossPercent ?? 0) > 0 && guest !== undefined && timeoutMs <= 2 * RTO_MIN_MS;
  const named = isDatabase === true ? undefined : request;
  const hasReads =
    method.workload !== undefined ||
    request?.operations.includes("read") === true ||
    (method.batch?.reads ?? 0) > 0 ||
    method.objectives?.some(({ metric }) => metric.kind === "read") === true;
  return [
    ...(isHasty ? [HASTY] : []),
    ...(guest?.kind === "wasm" && new Set(named?.operations).size > 1 ? [HELD_READS] : []),
    ...(isNative(guest) && hasReads ? [UNCACHED_READS] : []),
    ...(named?.rowsPerCommit === undefined ? [] : [ONE_WRITE]),
    ...(flush?.cautions ?? []),
  ];
}
