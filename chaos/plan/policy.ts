/** The topology field `policy` (docs/reference/health.md). */
import * as v from "valibot";
import { duration, wholeNumber } from "../../harness/support/input/quantities.ts";
import { DEFAULT_POLICY } from "../../node/core/pair/contract/policy.ts";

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
