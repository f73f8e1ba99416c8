/**
 * Labels the failed replies and log lines of the tested application that explain why a run did not
 * pass. Every report format quotes them through `quoteViews` or `quoteTexts`.
 */
import type { Quote, VerdictDocument } from "../../harness/record/types.ts";
import { isIdle } from "./figures.ts";
import { whole } from "./format.ts";

export interface QuoteView {
  /** Such as `log of app`. */
  readonly label: string;
  /** The application's own text, which the format must escape. */
  readonly text: string;
}

/**
 * If the run passed, or if its only problem is that no request depended on the target, these are only
 * the last lines of the services that crashed.
 */
export function quoteViews(run: VerdictDocument): readonly QuoteView[] {
  if (run.verdict === "pass" || isIdle(run))
    return (run.system?.crashes ?? []).flatMap(({ service, lines }) =>
      lines.map((text) => ({ label: `log of ${service}`, text })),
    );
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
