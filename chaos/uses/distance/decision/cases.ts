/**
 * The one rule that turns cases into an answer. A case is an objective, a requirement, a placement
 * or a check of the data. All cases must hold, so the worst one decides.
 *
 * An assumption is a case too. It is judged at the ends of its range, of which the true one is not
 * known. If they agree, it withholds nothing. Otherwise the answer is undecided, with a condition.
 */
import { invariant } from "../../../../node/core/invariant.ts";
import type { Answer, Judgement } from "../../../../reports/limits/curves.ts";

export interface Assumed<Judged extends Judgement = Judgement> {
  /** The judgement at each end of the range, the most favourable first. */
  readonly ends: readonly [Judged, ...Judged[]];
  /** Called only if the ends disagree. It gives the doubt, and the `condition` for the headline. */
  readonly open: () => Partial<Judged>;
}

export type Case<Judged extends Judgement = Judgement> = Judged | Assumed<Judged>;

const WORST_FIRST: readonly Answer[] = ["no", "undecided", "yes"];

/** Returns the deciding case itself, unless it is an open assumption. Undefined without cases. */
export function merge<Judged extends Judgement>(
  cases: readonly [Case<Judged>, ...Case<Judged>[]],
): Judged;
export function merge<Judged extends Judgement>(cases: readonly Case<Judged>[]): Judged | undefined;
export function merge<Judged extends Judgement>(
  cases: readonly Case<Judged>[],
): Judged | undefined {
  const judged = cases.map((one) => ("ends" in one ? acrossEnds(one) : one)).sort(worstFirst);
  const [worst] = judged;
  if (worst?.condition === undefined) return worst;
  invariant(worst.answer === "undecided", "only an undecided answer has a condition");
  const conditions = new Set(judged.flatMap(({ condition }) => condition ?? []));
  if (conditions.size === 1) return worst;
  const condition = [...conditions].join(", and ").replaceAll(", and yes if ", ", and if ");
  return { ...worst, condition };
}

/** A no is shown at its most favourable end, and a yes at its least favourable one. */
function acrossEnds<Judged extends Judgement>({ ends, open }: Assumed<Judged>): Judged {
  const [best] = ends;
  if (ends.every(({ answer }) => answer === "yes")) return merge(ends);
  if (best.answer !== "yes" && ends.every(({ answer }) => answer !== "yes")) return best;
  const { cause: _cause, isMissedWithoutDistance: _isMissed, ...worst } = merge(ends);
  return { ...worst, ...open(), answer: "undecided" } as Judged;
}

/** A doubt without a condition comes before one with a condition, which would not settle it. */
function worstFirst(left: Judgement, right: Judgement): number {
  return (
    WORST_FIRST.indexOf(left.answer) - WORST_FIRST.indexOf(right.answer) ||
    Number(left.condition !== undefined) - Number(right.condition !== undefined) ||
    Math.sign(marginOf(left) - marginOf(right))
  );
}

/**
 * Requirements have no margin. One that is met sorts last. One that is not sorts first, because it
 * is the likely cause of any missed objective.
 */
function marginOf({ answer, margin }: Judgement): number {
  return margin ?? (answer === "yes" ? Number.MAX_VALUE : -Number.MAX_VALUE);
}
