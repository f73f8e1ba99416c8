/** The lines in which the terminal, JUnit and Markdown tell the story of a failure. */
import type { QuotedExchange, Story } from "../../harness/record/story.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { counted } from "./format.ts";

export interface StoryLine {
  /** `quote` is the application's own text. It is cut where prose would be wrapped. */
  readonly kind: "title" | "place" | "quote" | "prose";
  readonly text: string;
}

const LIST = new Intl.ListFormat("en-GB");

export function titleOf({ title, otherCount }: Story): string {
  return otherCount === 0
    ? `${title}.`
    : `${title} (${counted(otherCount, "more write")} like it).`;
}

/** Undefined if no line would settle the failure. The line itself follows this sentence. */
export function allowText({ allow, undone }: Story): string | undefined {
  if (allow === undefined) return undefined;
  const place = LIST.format(allow.above);
  return undone === undefined
    ? `If you accept that, put this line above ${place}:`
    : `The write is then lost. If you accept that, also put this line above ${place}:`;
}

/** Each sentence with the `@undone` lines that follow it. */
export function undoneTexts({
  undone = [],
}: Story): readonly (readonly [string, readonly string[]])[] {
  return undone.map(({ lines, above }, index) => {
    const which = lines.length === 1 ? "this line" : "these lines";
    const start = index === 0 ? "If this means that the write was rightly undone, put" : "Also put";
    return [`${start} ${which} above ${above}:`, lines];
  });
}

const optional = (kind: StoryLine["kind"], text?: string | false): StoryLine[] =>
  text ? [{ kind, text }] : [];

export function storyLines(story: Story): readonly StoryLine[] {
  return [...findingLines(story), ...adviceLines(story)];
}

/** What happened. */
export function findingLines(story: Story): readonly StoryLine[] {
  const exchange = (
    { at, name, request, reply }: QuotedExchange,
    finding?: string,
  ): StoryLine[] => [
    { kind: "place", text: `${at}  ${name}${finding === undefined ? "" : `: ${finding}`}` },
    ...(request === "" ? [] : [{ kind: "quote", text: `> ${request}` } as const]),
    { kind: "quote", text: `< ${reply}` },
  ];
  return [
    { kind: "title", text: titleOf(story) },
    ...story.sent.flatMap((sent, index) =>
      // A retry repeats the request.
      sent.request === story.sent[index - 1]?.request
        ? optional("quote", `< ${sent.reply} (to a retry)`)
        : exchange(sent),
    ),
    ...optional("prose", story.timing),
    ...story.reads.flatMap((read) => [
      ...exchange(read, read.finding),
      ...optional(
        "quote",
        !read.isWhole && read.usualReply && `for another write: ${read.usualReply}`,
      ),
      ...(read.differences ?? []).flatMap((text) => optional("prose", text)),
    ]),
  ];
}

/** The remedy, and the lines that would accept the finding. */
export function adviceLines(story: Story): readonly StoryLine[] {
  return [
    { kind: "prose", text: story.remedy },
    ...undoneTexts(story).flatMap(([text, lines]) => [
      ...optional("prose", text),
      ...lines.flatMap((line) => optional("quote", line)),
    ]),
    ...optional("prose", allowText(story)),
    ...optional("quote", story.allow?.line),
  ];
}

/** For formats without a layout of their own. The format must escape them. */
export function storyTexts({ stories = [] }: VerdictDocument): readonly string[] {
  return stories
    .flatMap(storyLines)
    .map(({ kind, text }) => (kind === "quote" ? `  ${text}` : text));
}
