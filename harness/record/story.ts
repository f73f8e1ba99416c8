/** The story of one finding of a request file: a write or an invariant, with its HTTP exchanges. */
import * as v from "valibot";

/** One request and its reply as lines of bounded length, with secrets hidden. */
export interface QuotedExchange {
  readonly name: string;
  /** Its file and line. */
  readonly at: string;
  /** The method, the URL and the body. */
  readonly request: string;
  /** The status and the body, or why there was no reply. */
  readonly reply: string;
}

export interface StoryRead extends QuotedExchange {
  /** What the reply shows, such as `absent` or `breaks @expect $.state == "done"`. */
  readonly finding: string;
  readonly isWhole: boolean;
  /** How it differs from the replies for writes that no fault has hit, in sentences. */
  readonly differences?: readonly string[];
  /** The reply for a whole write, before any fault. Runs do not set it. */
  readonly usualReply?: string;
}

export interface Story {
  /** The check that failed. */
  readonly check: string;
  /** Such as `Write 1203 is half done`. */
  readonly title: string;
  /** The line of the request file that the finding is about. */
  readonly at: string;
  /** The write's requests and retries, in order. Empty for an invariant. */
  readonly sent: readonly QuotedExchange[];
  /** Its time against the fault, in a sentence. */
  readonly timing?: string;
  readonly reads: readonly StoryRead[];
  readonly remedy: string;
  /** If the remedy opens with the evidence of this run: the advice alone. */
  readonly cause?: string;
  /** The `@undone` lines that would make these replies count as absent, and the read of each. */
  readonly undone?: readonly { readonly lines: readonly string[]; readonly above: string }[];
  /** The `@allow` line that would settle the finding, and the lines above which it belongs. */
  readonly allow?: { readonly line: string; readonly above: readonly string[] };
  /** The `@ignore` lines that the finding needs, besides any `@allow`, and the read of each. */
  readonly ignore?: readonly { readonly lines: readonly string[]; readonly above: string }[];
  /** How many other writes have this finding, and the first of them. */
  readonly otherCount: number;
  readonly others: readonly {
    readonly id: string;
    readonly state: string;
    readonly timing: string;
  }[];
  /** What the services logged around the fault. */
  readonly log: readonly {
    readonly source: string;
    readonly text: string;
    readonly isAfter: boolean;
  }[];
}

const text = v.string();
const exchange = { name: text, at: text, request: text, reply: text };

export const quotedExchangeSchema: v.GenericSchema<QuotedExchange> = v.object(exchange);

export const storySchema: v.GenericSchema<Story> = v.object({
  check: text,
  title: text,
  at: text,
  sent: v.array(quotedExchangeSchema),
  timing: v.exactOptional(text),
  reads: v.array(
    v.object({
      ...exchange,
      finding: text,
      isWhole: v.boolean(),
      differences: v.exactOptional(v.array(text)),
      usualReply: v.exactOptional(text),
    }),
  ),
  remedy: text,
  cause: v.exactOptional(text),
  undone: v.exactOptional(v.array(v.object({ lines: v.array(text), above: text }))),
  allow: v.exactOptional(v.object({ line: text, above: v.array(text) })),
  ignore: v.exactOptional(v.array(v.object({ lines: v.array(text), above: text }))),
  otherCount: v.number(),
  others: v.array(v.object({ id: text, state: text, timing: text })),
  log: v.array(v.object({ source: text, text, isAfter: v.boolean() })),
});
