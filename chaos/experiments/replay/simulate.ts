/**
 * Simulates a plan without writing a run folder, for `replay --until` and `shrink`. Callers can
 * stop between two simulator steps and read the hosts' state from the rig, the harness's handle on
 * the simulated cluster.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { encodeEvent } from "../../../harness/record/json.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import type { Micros, RunEvent } from "../../../harness/record/types.ts";
import { currentBytes } from "../../../harness/record/upgrade/bytes.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { startSystem } from "../../../harness/systems/registry.ts";
import { invariant } from "../../../node/core/invariant.ts";
import type { Plan } from "../../plan/plan.ts";
import type { RunOutcome } from "../../run/run.ts";
import type { RunPlan } from "../../uses/ci/plan-runs.ts";

/** `isOver` is called between steps and can end the run. `rig` is null if it never started. */
export async function simulate(
  plan: Plan,
  runPlan: RunPlan,
  isOver: (rig: Rig, next: Micros) => boolean,
): Promise<RunOutcome & { readonly rig: Rig | null }> {
  const { probePeriodMs } = plan.workload;
  let rig: Rig | null = null;
  const outcome = await runPlan(plan, {
    async startBed(spec, { scenario }) {
      const bed = await startSystem("sim", spec, { runDir: "", scenario, probePeriodMs, env: {} });
      invariant(bed.simulator !== undefined, "the simulated bed has a simulator");
      bed.simulator.stopWhen((next) => isOver(bed, next));
      rig = bed;
      return rig;
    },
    isRecorded: false,
    replayOf: () => "",
    onProgress: () => undefined,
  });
  return { ...outcome, rig };
}

/** The state between two simulator steps. */
export interface Snapshot {
  readonly at: Micros;
  readonly events: readonly RunEvent[];
  readonly hosts: readonly HostState[];
}

export type HostState = Readonly<Record<string, string | number | boolean | null>> & {
  readonly host: string;
};

export type StopPoint =
  | { readonly kind: "event"; readonly number: number }
  | { readonly kind: "instant"; readonly at: Micros };

/**
 * @returns null if the run was interrupted
 * @throws UsageError if the run ends before that point
 */
export async function runTo(
  stop: StopPoint,
  plan: Plan,
  runPlan: RunPlan,
): Promise<Snapshot | null> {
  const seen: { snapshot?: Snapshot } = {};
  const outcome = await simulate(plan, runPlan, (rig, next) => {
    const isReached = stop.kind === "event" ? rig.events().length >= stop.number : next > stop.at;
    if (isReached) seen.snapshot ??= takeSnapshot(rig);
    return seen.snapshot !== undefined;
  });
  if (outcome.isInterrupted) return null;
  const found = seen.snapshot ?? endOf(outcome.rig, stop);
  if (found !== null) return found;
  const { us } = outcome.covered;
  const hint = "Use a line number from faultline trace, or a time within the run.";
  throw new UsageError(`the run ended at ${(us / 1_000).toFixed(3)} ms, before that point`, hint);
}

/** Teardown events are logged after the last step. */
function endOf(rig: Rig | null, stop: StopPoint): Snapshot | null {
  if (rig === null || stop.kind === "instant") return null;
  return rig.events().length >= stop.number ? takeSnapshot(rig) : null;
}

function takeSnapshot(rig: Rig): Snapshot {
  const hosts = rig.hosts().map(({ host, alive, runs, derived }): HostState => {
    return { host, alive, ...(rig.inspect?.(host) ?? { derived, running: runs }) };
  });
  return { at: rig.now(), events: [...rig.events()], hosts };
}

/** Compares the common prefix of the events. Null if there is no stored record. */
export function matchesRecord(folder: string | null, events: readonly RunEvent[]): boolean | null {
  const path = join(folder ?? "", RUN_FILES.events);
  if (folder === null || !existsSync(path)) return null;
  const text = events.map((event, index) => `${encodeEvent(event, index)}\n`).join("");
  const again = Buffer.from(text);
  const stored = currentBytes(folder, RUN_FILES.events);
  // The stored events are shorter if that run was cut off.
  const length = Math.min(stored.length, again.length);
  return stored.subarray(0, length).equals(again.subarray(0, length));
}
