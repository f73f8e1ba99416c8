/** The downtime of a live migration at Level 3. */
import type { Bench } from "./bench.ts";
import { interruptionRows } from "./interruption.ts";
import { fact, type Row } from "./row.ts";
import { recoveriesOf, runBatch, withRecords } from "./scenario-batch.ts";

export function migrations(bench: Bench): Promise<readonly Row[]> {
  return withRecords((out) => {
    const batch = runBatch("level3/migrate", { bed: "local", count: bench.count(5, 20), out });
    const { n, counts } = batch;
    return Promise.resolve([
      ...interruptionRows("migration, Level 3", recoveriesOf(batch), [{ of: "p95", atMost: 20 }]),
      fact("… passed", `${counts.pass} of ${n}`, { target: "all", isMet: counts.pass === n }),
    ]);
  });
}
