import type { VerdictDocument } from "../../../../harness/record/types.ts";
import type { RunEntry } from "../../../../reports/ci/summary.ts";

/** A passing run with this downtime; null means that the service did not return. */
export function entry(downMs: number | null, changes: Partial<VerdictDocument> = {}): RunEntry {
  const stages = { detectMs: null, arbitrateMs: null, startMs: null, serveMs: null };
  const times = { interruptionMs: downMs, measuredMs: downMs, resolutionMs: 1, redundantMs: null };
  const verdict: VerdictDocument = {
    ...{ schema: 2, verdict: "pass", scenario: "a/b", seed: 1, bed: "local", level: 2 },
    ...{ proxy: "none", commit: "abc", checks: [], availability: 1, broken: null },
    recovery: [
      {
        fault: "kill-host",
        target: "a",
        ...times,
        redundancyLosses: null,
        writeLatencyMs: null,
        stages,
        otherGaps: [],
      },
    ],
    conditions: null,
    falseFailovers: null,
    operations: { ok: 1, fail: 0, info: 0 },
    lost: { acknowledged: 0, oldestMs: null },
    divergence: { knownBlocks: 0, silentBlocks: 0, way: "none" },
    replay: "faultline run a/b",
    ...changes,
  };
  return { title: "A title", record: "runs/1", tookMs: 1_500, verdict };
}
