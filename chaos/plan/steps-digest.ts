/**
 * Identifies what a scenario does, before the seed picks its ranges. Runs with different digests
 * belong to different series (reports/model/series.ts), so a change here ends every stored series.
 */
import { createHash } from "node:crypto";
import { canonicalJson } from "../../harness/record/json.ts";
import type { Scenario } from "./scenario.ts";

/**
 * Covers the steps, and the fields that set their pace, their end and the sites that measure. A
 * fault that comes a little earlier or later is the same test, as it is with another seed.
 */
export function stepsDigestOf({ steps, scaleFromFailoverMs, converge, clients }: Scenario): string {
  const actions = steps.map((step) => ({ ...step, atMs: undefined }));
  const text = canonicalJson([
    actions,
    scaleFromFailoverMs ?? null,
    converge,
    clients.sites ?? null,
  ]);
  return createHash("sha256").update(text).digest("hex").slice(0, 6);
}
