/** Fails the active host of one cluster again and again, under load. */
import type { Cluster, Verdict } from "../../../chaos/index.ts";

/** A crash, and a silent hang. */
export const FAULTS = ["restart-host", "pause-host"] as const;
export type Fault = (typeof FAULTS)[number];

const BASELINE_MS = 3_000;
const RECOVERED_WITHIN = "60s";

export interface Series {
  /** Each round injects every fault once. */
  readonly rounds: number;
  readonly faults: readonly Fault[];
  readonly onRound?: (round: number) => void;
}

export async function failRepeatedly(cluster: Cluster, series: Series): Promise<Verdict> {
  const { rounds, faults, onRound } = series;
  await cluster.load();
  await cluster.run(BASELINE_MS);
  for (let round = 1; round <= rounds; round += 1) {
    onRound?.(round);
    // The order alternates, so that each fault hits both hosts.
    for (const fault of round % 2 === 0 ? faults : faults.toReversed()) {
      const injected = await cluster.inject({ fault, on: "active" });
      await cluster.waitFor("served", RECOVERED_WITHIN);
      await cluster.run(400);
      await injected.heal();
      await cluster.waitFor("redundant", RECOVERED_WITHIN);
      // The wait varies, so that the next fault falls anywhere between two heartbeats.
      await cluster.run(500 + ((round * 37) % 100));
    }
  }
  return cluster.finish();
}
