/** Chooses the few figures of the pair that the terminal shows beside a failure. */
import { concernOf } from "../../harness/check/concerns.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import type { Fact } from "../model/fact.ts";

const LINES_MAX = 5;
/** After those that need attention. */
const MOST_USEFUL_FIRST = [
  "downtime",
  "lost writes",
  "stages",
  "interrupted",
  "redundancy",
  "failovers",
  "fault",
  "requests",
  "divergence",
];

function isAboutTime({ checks, gates = [] }: VerdictDocument): boolean {
  return (
    checks.some((check) => check.verdict === "fail" && concernOf(check) === "time") ||
    gates.some(({ gate, verdict }) => gate === "maxDowntimeMs" && verdict === "fail")
  );
}

/**
 * Keeps their order. An ordinary figure loses a detail that would take another line.
 * @param heightOf how many lines a figure takes
 */
export function failureFigures(
  facts: readonly Fact[],
  document: VerdictDocument,
  heightOf: (fact: Fact) => number,
): readonly Fact[] {
  const rankOf = ({ label, tone }: Fact): number =>
    tone === undefined ? MOST_USEFUL_FIRST.indexOf(label) : -MOST_USEFUL_FIRST.length;
  const wanted = facts
    .filter((fact) => rankOf(fact) !== -1 && (fact.label !== "stages" || isAboutTime(document)))
    .sort((left, right) => rankOf(left) - rankOf(right));
  const chosen = new Map<Fact, Fact>();
  let left = LINES_MAX;
  for (const fact of wanted) {
    const needsDetail = fact.tone !== undefined || fact.label === "interrupted";
    const hasRoom = heightOf(fact) <= Math.min(left, needsDetail ? 2 : 1);
    const shown = hasRoom ? fact : { ...fact, detail: "" };
    if (heightOf(shown) > left) continue;
    chosen.set(fact, shown);
    left -= heightOf(shown);
  }
  return facts.flatMap((fact) => chosen.get(fact) ?? []);
}
