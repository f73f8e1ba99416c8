/**
 * The file that stores a campaign's progress, so that the campaign can be resumed. A campaign runs
 * a scenario, or a profile (a generator of random plans), over many seeds. `marks` counts how often
 * the runs reached each coverage point, a rare branch of the protocol.
 */

import * as v from "valibot";
import { parsedFile } from "../support/read-or-empty.ts";

const count = v.pipe(v.number(), v.minValue(0));

const failureSchema = v.strictObject({
  seed: v.number(),
  verdict: v.picklist(["fail", "broken", "unknown"]),
  /** Names of the checks that did not pass. */
  checks: v.array(v.string()),
  why: v.array(v.string()),
  replay: v.string(),
  record: v.string(),
});

const stateSchema = v.strictObject({
  schema: v.literal(1),
  /** A profile's name without its prefix `swarm/`, or a scenario's name. */
  profile: v.string(),
  level: v.optional(v.picklist([0, 1, 2, 3]), 2),
  /** Absent for simulated random plans with no settings but the level, guest and workload. */
  subject: v.optional(
    v.strictObject({
      scenario: v.string(),
      bed: v.string(),
      system: v.optional(v.string()),
      /** Of the settings, the scenario and the system's files. */
      hash: v.string(),
    }),
  ),
  /** No range of seeds was asked for, so `last` is only a bound. */
  isOpenEnded: v.optional(v.boolean()),
  guest: v.optional(v.string()),
  workload: v.optional(v.string()),
  commit: v.string(),
  first: v.number(),
  last: v.number(),
  /** Number of completed seeds. */
  done: count,
  /** Every seed below this one is complete. */
  next: v.number(),
  /** Completed seeds above `next`. */
  early: v.array(v.number()),
  failures: v.array(failureSchema),
  marks: v.record(v.string(), count),
  /** For random plans on a server: how often each fault took effect, or why it never did. */
  faults: v.optional(v.record(v.string(), v.union([count, v.string()]))),
  /** The kinds of fault and the checks of the seeds that passed. */
  tested: v.exactOptional(
    v.object({ exercised: v.array(v.string()), checked: v.array(v.string()) }),
  ),
  /** Simulated time. */
  simulatedUs: count,
  steps: count,
  /** Summed over all threads. */
  busyMs: count,
  /** Summed over all parts of a resumed campaign. */
  tookMs: count,
});

/** The state saved for resuming a campaign. */
export type CampaignState = v.InferOutput<typeof stateSchema>;
/** A seed that did not pass. */
export type CampaignFailure = v.InferOutput<typeof failureSchema>;

/** Null if the file is missing, incomplete or invalid. */
export function readCampaign(path: string): CampaignState | null {
  return parsedFile(path, stateSchema);
}
