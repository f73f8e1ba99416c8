/**
 * Bounds the downtime of real processes by that of the simulator, which does not depend on the
 * machine. CI runs it as suites/e2e/failover/recovery-time.test.ts.
 */
import { type ClusterOptions, startCluster, type Verdict } from "../../../chaos/index.ts";
import { summarize } from "../../../harness/check/shared/stats.ts";
import { watchMachine } from "../../../harness/support/machine.ts";
import { wasStarved } from "../../../harness/support/starvation.ts";
import { spanOf } from "../../../reports/model/figures.ts";
import { type Fault, failRepeatedly, type Series } from "./repeated-failures.ts";
import { withRecords } from "./scenario-batch.ts";

/** Wide enough for a slow machine, and still fails a failover that is ten times slower. */
const FACTOR = 5;
/** Scheduling and syncs, which dominate where the simulated downtime is a few milliseconds. */
const ALLOWANCE_MS = 100;

export interface Measured {
  readonly recovery: Verdict["recovery"];
  readonly lost: number;
  /** The evidence that the machine was starved; null if it was not. */
  readonly starved: string | null;
}

export interface Comparison {
  readonly outcome: "within" | "over" | "starved";
  readonly figures: string;
}

export function measure(options: ClusterOptions, series: Series): Promise<Measured> {
  return withRecords(async (out) => {
    const watch = watchMachine();
    const cluster = await startCluster({ ...options, workload: "probe", seed: 1, out });
    let result: Verdict;
    try {
      result = await failRepeatedly(cluster, series);
    } finally {
      await cluster.close();
    }
    const reading = watch.stop();
    const starved = options.bed === "sim" ? null : await wasStarved(reading);
    return { recovery: result.recovery, lost: result.lost.acknowledged, starved };
  });
}

/** @throws Error if there is no median, since a bound on nothing would always hold */
function medianOf({ recovery }: Measured, fault: Fault): number {
  const { p50 } = summarize(recovery.filter((entry) => entry.fault === fault).map(spanOf));
  if (p50 === null) throw new Error(`no downtime was measured for ${fault}`);
  return p50;
}

export function compare(fault: Fault, real: Measured, simulated: Measured): Comparison {
  const realMs = medianOf(real, fault);
  const simulatedMs = medianOf(simulated, fault);
  if (!Number.isFinite(simulatedMs)) throw new Error(`the simulator never recovered from ${fault}`);
  const limitMs = FACTOR * simulatedMs + ALLOWANCE_MS;
  const figures =
    `downtime p50 ${realMs.toFixed(0)} ms; in sim ${simulatedMs.toFixed(0)} ms; ` +
    `limit ${limitMs.toFixed(0)} ms`;
  if (realMs <= limitMs) return { outcome: "within", figures };
  if (real.starved === null) return { outcome: "over", figures };
  return { outcome: "starved", figures: `${figures}; not judged: ${real.starved}` };
}
