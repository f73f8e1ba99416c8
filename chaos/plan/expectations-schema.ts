/**
 * Schemas of a scenario's `expect` section, and of gates: the limits that flags such as
 * `--max-downtime` add to a run.
 */
import * as v from "valibot";
import { isSimulated } from "../../harness/record/beds.ts";
import { DURATION_PATTERN, readDuration } from "../../harness/support/input/duration.ts";
import {
  type Quantity,
  quantity,
  valueOrMapping,
  wholeNumber,
} from "../../harness/support/input/quantities.ts";
import { blockCount } from "./block-count.ts";
import type { BedName } from "./choices.ts";

const count = wholeNumber();
const countOrRange = valueOrMapping(count, v.strictObject({ min: count, max: count }));
const steps = v.pipe(v.array(wholeNumber(1)), v.minLength(1));
const limitMs = quantity({
  read: (text) => readDuration(text, "ms"),
  min: 0,
  max: Number.MAX_VALUE,
  expected: "a duration such as 500ms or 2s",
  pattern: DURATION_PATTERN,
});
const share = quantity({
  // Shifting the exponent keeps 99.9% exactly 0.999.
  read: (text) => (/^\d/.test(text) ? Number(text.replace(/ ?%$/, "e-2")) : null),
  min: 0,
  max: 1,
  expected: "a share from 0 to 1 or a percentage such as 99%",
});

type Limit = number | { readonly sim?: number | undefined; readonly local?: number | undefined };

/** A limit is one number, or separate ones for simulated (`sim`) and real (`local`) runs. */
function perBed(limit: Quantity): v.GenericSchema<unknown, Limit> {
  const byBed = v.pipe(
    v.strictObject({ sim: v.optional(limit), local: v.optional(limit) }),
    v.check(({ sim, local }) => (sim ?? local) !== undefined, "must give sim, local or both"),
  );
  return valueOrMapping(limit, byBed);
}

export function limitFor(limit: Limit | undefined, bed: BedName): number | undefined {
  return typeof limit === "object" ? limit[isSimulated(bed) ? "sim" : "local"] : limit;
}

export const gatesSchema = v.strictObject({
  maxDowntimeMs: v.exactOptional(limitMs),
  maxRedundancyMs: v.exactOptional(limitMs),
  minAvailability: v.exactOptional(share),
  maxWriteLatencyMs: v.exactOptional(limitMs),
  maxLostWrites: v.exactOptional(count),
  maxRpoMs: v.exactOptional(limitMs),
  maxDivergenceBlocks: v.exactOptional(blockCount),
});

const ofOneVm = v.strictObject({
  /**
   * Boots of the VM that a host announces to the switches, as ready for clients, after the first
   * fault.
   */
  boots: v.optional(countOrRange),
  /** Hosts that start to serve without their peer after the first fault. */
  alone: v.optional(countOrRange),
  /** Like `maxDowntimeMs`, but a miss within the machine's own noise is `unknown`. */
  interruptionMaxMs: v.optional(perBed(limitMs)),
  maxDowntimeMs: v.optional(perBed(limitMs)),
  maxRedundancyMs: v.optional(perBed(limitMs)),
  minAvailability: v.optional(perBed(share)),
  maxWriteLatencyMs: v.optional(perBed(limitMs)),
  maxLostWrites: v.optional(perBed(count)),
  maxRpoMs: v.optional(perBed(limitMs)),
  maxDivergenceBlocks: v.optional(perBed(blockCount)),
  /** Why the service is meant to stop. Exempts the scenario from gate flags. */
  intendedOutage: v.optional(v.pipe(v.string(), v.nonEmpty("must give the reason"))),
  /** Checks that must fail, in a scenario that shows a known weakness. */
  violations: v.optional(v.array(v.string())),
  /** Client sessions that a switch reset. */
  resets: v.optional(countOrRange),
  /** Operations in the whole run that failed (`fail`) or are indeterminate (`info`). */
  unserved: v.optional(countOrRange),
  /** Times that the two lockstep copies of the VM were found to differ. */
  mismatches: v.optional(countOrRange),
  /** Codes of alerts that a host must raise after the first fault. */
  alerts: v.optional(
    v.array(v.pipe(v.string(), v.regex(/^[a-z-]+$/, "must be an alert code such as disk-dead"))),
  ),
  /** At least one resync follows the first fault, and all are of this kind. */
  resync: v.optional(v.picklist(["delta", "full"])),
  /** One-based steps whose target must run no VM from the fault until redundancy is restored. */
  mustNotBoot: v.optional(steps),
  /** One-based steps whose fault must hit during a resync. */
  inResync: v.optional(steps),
  /** One-based steps whose fault must hit while a standby is joining (Level 3). */
  inJoin: v.optional(steps),
});

export const expectationsSchema = v.strictObject({
  ...ofOneVm.entries,
  /** The other fields apply to each VM. These replace them for the VM that is named. */
  vms: v.optional(v.record(v.string(), ofOneVm)),
});

export type Expectations = v.InferOutput<typeof expectationsSchema>;
