/**
 * First guesses for shrinking a long random plan of an external system, where each trial takes a
 * minute. Such a plan is a series of rounds: groups of faults, each begun once the system has
 * recovered. The failed run's history shows when the damage was done, and the rounds around that
 * instant usually reproduce it.
 */

import { join } from "node:path";
import { type Incident, leadingIncident } from "../../../harness/check/causes/incidents.ts";
import { operationsOf } from "../../../harness/check/shared/operations.ts";
import { readEvents, readHistory } from "../../../harness/record/reader.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import type { Plan } from "../../plan/plan.ts";
import { evidenceOfRun, isRandomOnServer } from "../../run/judge-run.ts";
import { incidentsOf } from "../../run/verdict/causes.ts";
import { keepSteps } from "./simpler.ts";

/** A plan with no more steps is shrunk as it is. */
const FEW_STEPS = 4;
/** Up to this many lost writes may come from a rare bug of the write path, not from a fault. */
const FEW_WRITES = 2;
/** How long to run the load alone, to reproduce a bug that needs no fault. */
const LOAD_MS = 30_000;

/** Parts of the plan, the smallest first. */
export function suspectsOf(plan: Plan, folder: string, checks: readonly string[]): readonly Plan[] {
  if (!isRandomOnServer(plan) || plan.steps.length <= FEW_STEPS) return [];
  const { lines } = readHistory(join(folder, RUN_FILES.history));
  const events = readEvents(join(folder, RUN_FILES.events)).lines;
  const evidence = evidenceOfRun(plan, { lines, events });
  const seen = { ...evidence, operations: operationsOf(lines) };
  const incident = leadingIncident(checks.flatMap((check) => incidentsOf(check, seen)));
  // An incident locates a failure in the history. Without one, assume the last round.
  const at = incident?.fault?.at ?? incident?.to ?? Infinity;
  const step = evidence.injected.findLast((injection) => injection.at <= at)?.step;
  const place = step === undefined ? 0 : plan.steps.indexOf(step);
  const starts = plan.steps.flatMap(({ when }, index) =>
    when?.after === "recovered" ? index : [],
  );
  const end = starts.find((start) => start > place) ?? plan.steps.length;
  const earlier = starts.filter((start) => start <= place).reverse();
  const places = [...plan.steps.keys()];
  const parts = [...new Set([...earlier.slice(0, 2), 0])].map((start) =>
    keepSteps(plan, places.slice(start, end)),
  );
  const needsNoFault = incident !== undefined && mayNeedNoFault(incident);
  return needsNoFault ? [{ ...keepSteps(plan, []), waitAfterMs: LOAD_MS }, ...parts] : parts;
}

function mayNeedNoFault({ fault, cause, operations }: Incident): boolean {
  const isSingleLoss = operations.length <= FEW_WRITES && operations[0]?.f !== "read";
  return fault === undefined || (cause === null && isSingleLoss);
}
