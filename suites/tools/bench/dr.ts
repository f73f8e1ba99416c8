/** Disaster recovery on real processes at an 80 ms round trip, in turns with a plain pair. */
import { join } from "node:path";
import { median } from "simple-statistics";
import { lagsBetween } from "../../../harness/check/dr/epochs.ts";
import { faultsOf } from "../../../harness/check/events.ts";
import { eventLines } from "../../../harness/record/reader.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import type { Bench } from "./bench.ts";
import { fact, figure, type Row } from "./row.ts";
import { type Batch, runBatch, withRecords } from "./scenario-batch.ts";

const RTT_MS = 80;
/** The reference workload's baseline, which ends before the fault. */
const BASELINE_US = 2_000_000;

export function dr(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (out) => {
    const turns = Array.from({ length: bench.count(4, 20) }, (_, turn) => {
      bench.say(`dr: turn ${turn + 1}`);
      const run = (name: string): Batch => runBatch(name, { bed: "local", count: 1, out });
      return { plain: run("level2/kill-active"), copied: run("dr/site-loss") };
    });
    const verdicts = turns.flatMap(({ copied }) => copied.verdicts);
    const promotions = verdicts.map((verdict) => verdict.dr?.promotions[0]);
    const of = (field: "rpoWrites" | "rpoMs" | "firstAnswerMs"): number[] =>
      promotions.map((promotion) => promotion?.[field] ?? NaN);
    const passed = verdicts.filter(({ verdict }) => verdict === "pass").length;
    const plainMs = median(turns.map(({ plain }) => writeP50(plain)));
    return [
      fact("Runs of `dr/site-loss` that pass", `${passed} of ${turns.length}`, {
        target: "all",
        isMet: passed === turns.length,
      }),
      figure(
        "Lag, highest of each 250 ms",
        turns.flatMap(({ copied }) => lagsOf(copied)),
        { unit: "ms", bounds: [{ of: "p95", atMost: RTT_MS + 50 }] },
      ),
      figure(
        "Write p50 with DR over without",
        turns.map(({ plain, copied }) => writeP50(copied) / writeP50(plain)),
        {
          unit: "×",
          decimals: 2,
          bounds: [{ of: "p50", atMost: 1.1 }],
          note: `${plainMs.toFixed(1)} ms without; both sites share this machine's cores and disk`,
        },
      ),
      figure("First reply after the failover command", of("firstAnswerMs"), {
        unit: "ms",
        bounds: [{ of: "max", atMost: 5_000 }],
      }),
      figure("RPO in time", of("rpoMs"), { unit: "ms" }),
      figure("RPO in acknowledged writes", of("rpoWrites"), { unit: "" }),
    ];
  });
}

function writeP50({ verdicts }: Batch): number {
  return verdicts[0]?.calmWriteMs?.p50 ?? NaN;
}

function lagsOf({ results }: Batch): readonly number[] {
  return results.flatMap(({ record }) => {
    const events = [...eventLines(join(record, RUN_FILES.events))];
    const faultAt = faultsOf(events)[0]?.at ?? 0;
    return lagsBetween(events, faultAt - BASELINE_US, faultAt);
  });
}
