/** What the rows and replies of single writes tell the rule for totals. */
import type { WriteProgress } from "../../record/request-details.ts";
import { covers, impartialOf } from "../requests/allowances.ts";
import type { Comparison } from "../requests/comparison.ts";
import { type Reading, stagesIn } from "../requests/readings.ts";
import type { Evidence, KnownWrite } from "../totals/findings.ts";
import { keyOf } from "../totals/tables.ts";

interface ReadWrite {
  readonly id: string | number;
  readonly progress: WriteProgress;
  readonly readings: readonly Reading[];
}

/** Only the reads to which the promise applies say how far a write has come. */
export function evidenceOf<Write extends ReadWrite>(
  all: readonly Write[],
  comparisons: readonly Comparison[],
  ageOf: (write: Write) => number | undefined = () => undefined,
): Evidence {
  const damaged = new Set<Comparison>();
  const entries = all.map((write): [string, KnownWrite] => {
    const { id, progress, readings } = write;
    const ageMs = ageOf(write);
    const isOpen = progress.acknowledged < progress.sent;
    const promised = (isOpen ? impartialOf(readings) : readings).filter(
      ({ read }) => !covers(read.allows?.lossMs, ageMs),
    );
    // What the application has undone may have left any of its parts.
    const stages = readings.some(({ answer }) => answer.isUndone)
      ? []
      : stagesIn(promised, progress);
    for (const { comparison, fate, stages: own } of readings)
      if (fate === "doubled" || !own.some((stage) => stages.includes(stage)) || !promised.length)
        damaged.add(comparison);
    return [`${id}`, { progress, stages, ageMs }];
  });
  const tables = comparisons.flatMap((it) => {
    const { source, table } = it.read;
    return source && table !== undefined
      ? [[keyOf(source.name, table), !damaged.has(it) && !it.isLate] as const]
      : [];
  });
  return { writes: new Map(entries), tables: new Map(tables) };
}
