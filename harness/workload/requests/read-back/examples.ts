/** Quotes the exchanges of a few writes that are not whole, for the story of a failure. */
import { allowedLossMsOf } from "../../../check/requests/allowances.ts";
import { isServed, mentionsIn, wholeOf } from "../../../check/requests/answers.ts";
import { patternOf } from "../../../check/requests/readings.ts";
import { partitionPoint } from "../../../check/shared/stats.ts";
import type { RecordedReadBack } from "../../../record/request-details.ts";
import type { QuotedExchange } from "../../../record/story.ts";
import { quote } from "../sending/quotes.ts";
import type { Reader } from "../sending/reader.ts";
import type { Write } from "../sending/write.ts";
import type { Writer } from "../sending/writer.ts";
import { isAccepted, type ReadBack } from "./final-reads.ts";

type Examples = RecordedReadBack["exchanges"];

/** These bound the record, however many writes are wrong. */
const OF_A_KIND = 3;
const EXAMPLES_MAX = 30;

/** An acknowledgement breaks no rule, so only its status is kept. */
function sentOf({ log = [] }: Write, reader: Reader): readonly QuotedExchange[] {
  return log.map((it) => ({
    ...quote(it, reader),
    ...(!it.failure && { reply: `${it.reply?.status}` }),
  }));
}

/**
 * The first writes of each kind. Each is read once more for its quote.
 * @param aimedIds the writes that faults were aimed at. They come first, as kinds of their own
 */
export async function quoteExamples(
  done: ReadBack,
  reader: Reader,
  writer: Writer,
  aimedIds: ReadonlySet<number>,
): Promise<Examples> {
  // These tell how old a write was at the next outage.
  const { failuresMs } = writer;
  const byKind = new Map<string, Write[]>();
  const allowsLoss = allowedLossMsOf(reader.application.file.reads) !== undefined;
  const ageOf = ({ atMs = Number.POSITIVE_INFINITY }: Write): number =>
    (failuresMs[partitionPoint(failuresMs, (at) => at < atMs)] ?? Number.MAX_VALUE) - atMs;
  // An `@allow` may accept the younger ones.
  const order = (left: Write, right: Write): number =>
    Number(aimedIds.has(right.id)) - Number(aimedIds.has(left.id)) ||
    Number(writer.has(right.id)) - Number(writer.has(left.id)) ||
    (allowsLoss && ageOf(right) - ageOf(left)) ||
    left.id - right.id;
  for (const write of done.unsettled().toSorted(order)) {
    const kind = [
      aimedIds.has(write.id),
      write.isOpen,
      write.isRetried,
      patternOf(done.readings.of(write)),
    ].join();
    byKind.set(kind, [...(byKind.get(kind) ?? []), write].slice(0, OF_A_KIND));
  }
  const examples: Record<string, Examples[string]> = {};
  for (const write of [...byKind.values()].flat().slice(0, EXAMPLES_MAX)) {
    const reads: QuotedExchange[] = [];
    const wrong = done.readings.of(write).filter((it) => !isAccepted(it) && it.read.by !== "rows");
    for (const inquiry of done.inquiries.filter((it) =>
      wrong.some(({ read }) => read.name === it.read.name),
    )) {
      const hasId = wholeOf(inquiry.description).some((answer) => mentionsIn(answer) > 0);
      const before = inquiry.answers.get(write.id);
      // A read without a reply would only time out again.
      if (reader.isClosed() || !before?.status) continue;
      await inquiry.ask([write]);
      // The verdict rests on the answers at the end of the wait.
      inquiry.answers.set(write.id, before);
      if (!inquiry.last?.reply) continue;
      const quoted = quote(inquiry.last, reader, hasId ? write.id : undefined);
      // The other rows of a listing are the user's data. The story says how the write's own differ.
      const isListing = inquiry.description.by === "listing" && isServed(before);
      const outline = `[a listing ${mentionsIn(before) > 0 ? "with" : "without"} the id]`;
      reads.push(isListing ? { ...quoted, reply: outline } : quoted);
    }
    examples[write.id] = { sent: sentOf(write, reader), reads };
  }
  for (const [id, reads] of writer.turns?.quotes ?? []) {
    const sent = sentOf(writer.writeOf(id), reader);
    examples[id] = { sent, reads: [...reads, ...(examples[id]?.reads ?? [])] };
  }
  return examples;
}
