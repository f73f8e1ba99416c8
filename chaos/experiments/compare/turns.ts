/**
 * The order of a comparison's runs, and their rate. The systems take turns, so that a change in the
 * machine's speed affects all alike. Latency and lost writes depend on the rate of HTTP requests,
 * so all systems get the slowest one's.
 */
import type { VerdictDocument } from "../../../harness/record/types.ts";

export interface Turn<System> {
  readonly system: System;
  /** From 0. */
  readonly round: number;
  /** The lowest rate that a run has had so far. */
  readonly rate: number | undefined;
  readonly mayLowerRate: boolean;
  readonly progress: string;
}

interface Rated {
  readonly verdict: Pick<VerdictDocument, "verdict" | "rate">;
}

export interface Row<System, Outcome> {
  readonly system: System;
  readonly outcomes: readonly Outcome[];
}

/**
 * Each system's first run may lower the rate. Earlier runs at a higher rate are then repeated,
 * except those that failed: a repeat must not hide a failure.
 *
 * @param run returns null once the comparison is interrupted
 */
export async function takeTurns<System, Outcome extends Rated>(
  systems: readonly System[],
  rounds: number,
  run: (turn: Turn<System>) => Promise<Outcome | null>,
): Promise<{ readonly rows: readonly Row<System, Outcome>[]; readonly rate: number | undefined }> {
  const rows = systems.map((system) => ({ system, outcomes: [] as Outcome[] }));
  let rate: number | undefined;
  let started = 0;
  const takeRound = async (round: number, mayLowerRate: boolean): Promise<void> => {
    for (const { system, outcomes } of rows.filter((row) => row.outcomes.length === round)) {
      const left = rows.reduce((sum, row) => sum + rounds - row.outcomes.length, 0);
      const progress = `run ${started + 1} of ${started + left}`;
      const outcome = await run({ system, round, rate, mayLowerRate, progress });
      if (outcome === null) return;
      started += 1;
      outcomes.push(outcome);
      if (mayLowerRate) rate = outcome.verdict.rate ?? rate;
    }
  };
  await takeRound(0, true);
  for (const row of rows)
    row.outcomes = row.outcomes.filter(
      ({ verdict }) => verdict.verdict === "fail" || (verdict.rate ?? rate) === rate,
    );
  for (let round = 0; round < rounds; round += 1) await takeRound(round, false);
  return { rows, rate };
}
