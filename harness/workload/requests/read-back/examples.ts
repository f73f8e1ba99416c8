/** Quotes the exchanges of a few writes that are not whole, for the story of a failure. */
import type { RequestDetails } from "../../../record/request-details.ts";
import type { QuotedExchange } from "../../../record/story.ts";
import type { Write } from "../sending/application.ts";
import { quote } from "../sending/quotes.ts";
import type { Reader } from "../sending/reader.ts";
import type { ReadBack } from "./final-reads.ts";

export type Examples = NonNullable<RequestDetails["exchanges"]>;

/** These bound the record, however many writes are wrong. */
const OF_A_KIND = 3;
const EXAMPLES_MAX = 30;

/**
 * The oldest writes of each kind, since an `@allow` may accept the younger ones. Each is read once
 * more, so that its quote is that of its last answer.
 */
export async function quoteExamples(done: ReadBack, reader: Reader): Promise<Examples> {
  const byKind = new Map<string, Write[]>();
  for (const write of done.unsettled().toSorted((left, right) => left.id - right.id)) {
    const showings = done.readingsOf(write).map(({ showing }) => showing);
    const kind = [write.isOpen, ...showings].join();
    byKind.set(kind, [...(byKind.get(kind) ?? []), write].slice(0, OF_A_KIND));
  }
  const examples: Record<string, Examples[string]> = {};
  for (const write of [...byKind.values()].flat().slice(0, EXAMPLES_MAX)) {
    const reads: QuotedExchange[] = [];
    for (const inquiry of done.inquiries.filter((it) => done.askedOf(it, [write]).length > 0)) {
      const before = inquiry.answers.get(write.id);
      // A read without a reply would only time out again.
      if (reader.isClosed() || !before?.status) continue;
      await inquiry.ask([write]);
      if (!inquiry.last?.reply) inquiry.answers.set(write.id, before);
      else reads.push(quote(inquiry.last, reader, write.id));
    }
    examples[write.id] = { sent: (write.log ?? []).map((it) => quote(it, reader)), reads };
  }
  return examples;
}
