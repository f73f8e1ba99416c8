/** The `expect` section of a scenario, and the gates that flags add to a plan. */
import * as v from "valibot";
import type { BedName } from "./choices.ts";

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const countOrRange = v.union([count, v.strictObject({ min: count, max: count })]);
const steps = v.pipe(v.array(v.pipe(count, v.minValue(1))), v.minLength(1));
const MILLISECONDS = "must be a number of milliseconds, 0 or more";
const limitMs = v.pipe(v.number(MILLISECONDS), v.finite(MILLISECONDS), v.minValue(0, MILLISECONDS));
const SHARE = "must be a number from 0 to 1, such as 0.99";
const share = v.pipe(v.number(SHARE), v.minValue(0, SHARE), v.maxValue(1, SHARE));

type Limit = number | { readonly sim: number; readonly local: number };

/** One number for every bed, or one for simulated and one for real time. */
function perBed(limit: v.GenericSchema<unknown, number>): v.GenericSchema<unknown, Limit> {
  const each = v.strictObject({ sim: limit, local: limit });
  return v.lazy((input) => (typeof input === "object" && input !== null ? each : limit));
}

export function limitFor(limit: Limit | undefined, bed: BedName): number | undefined {
  return typeof limit === "object" ? limit[bed === "sim" ? "sim" : "local"] : limit;
}

export const gatesSchema = v.strictObject({
  maxDowntimeMs: v.exactOptional(limitMs),
  maxRedundancyMs: v.exactOptional(limitMs),
  minAvailability: v.exactOptional(share),
  maxWriteLatencyMs: v.exactOptional(limitMs),
});

export const expectationsSchema = v.strictObject({
  /** Boots of the VM that are announced after the first fault. */
  boots: v.optional(countOrRange),
  /** Hosts that go on alone (`sole`) after the first fault. */
  alone: v.optional(countOrRange),
  /** Like `maxDowntimeMs`, but a miss within the machine's own noise is `unknown`. */
  interruptionMaxMs: v.optional(perBed(v.pipe(v.number(), v.minValue(0, MILLISECONDS)))),
  maxDowntimeMs: v.optional(perBed(limitMs)),
  maxRedundancyMs: v.optional(perBed(limitMs)),
  minAvailability: v.optional(perBed(share)),
  maxWriteLatencyMs: v.optional(perBed(limitMs)),
  /** Why the service is meant to stop. Exempts the scenario from gate flags. */
  intendedOutage: v.optional(v.pipe(v.string(), v.trim(), v.nonEmpty("must give the reason"))),
  /** Client sessions that a switch reset. */
  resets: v.optional(countOrRange),
  /** Operations of the whole run that were refused (`fail`), or that nobody knows the end of (`info`). */
  unserved: v.optional(countOrRange),
  /** Times that the two machines of lockstep were found to differ. */
  mismatches: v.optional(countOrRange),
  /** Every resync after the first fault is of this kind, and there is one. */
  resync: v.optional(v.picklist(["delta", "full"])),
  /** Numbers of steps (from 1) whose target runs no VM from the fault instant until the pair is redundant again. */
  mustNotBoot: v.optional(steps),
  /** Numbers of steps (from 1) whose fault instant lies inside a resync. */
  inResync: v.optional(steps),
  /** Numbers of steps (from 1) whose fault instant lies inside the joining of a standby (Level 3). */
  inJoin: v.optional(steps),
});

export type Expectations = v.InferOutput<typeof expectationsSchema>;
