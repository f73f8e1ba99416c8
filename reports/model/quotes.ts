/** The words in which every report format quotes a run's failed replies and logs. */
import type { Quote, VerdictDocument } from "../../harness/record/types.ts";
import { isIdle } from "./figures.ts";
import { whole } from "./format.ts";

export interface QuoteView {
  /** Such as `log of app`. */
  readonly label: string;
  /** The application's own text, which the format must escape. */
  readonly text: string;
}

/** Empty for a run that has no finding. */
export function quoteViews(run: VerdictDocument): readonly QuoteView[] {
  if (run.verdict === "pass" || isIdle(run)) return [];
  return (run.quotes ?? []).map((quote) => ({ label: labelOf(quote), text: quote.text }));
}

function labelOf({ kind, source, count }: Quote): string {
  if (kind === "log") return `log of ${source}`;
  return `${whole(count)} × ${source}`;
}

/** Each quote as one line. */
export function quoteTexts(run: VerdictDocument): readonly string[] {
  return quoteViews(run).map(({ label, text }) => `${label}: ${text}`);
}
