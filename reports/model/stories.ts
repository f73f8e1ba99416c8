/** The lines in which the terminal, JUnit and Markdown tell the story of a failure. */
import type { QuotedExchange, Story } from "../../harness/record/story.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { counted } from "./format.ts";

export interface StoryLine {
  /**
   * `quote` is the application's own text, which is cut where prose would be wrapped. `line` is for
   * the request file, and stays whole.
   */
  readonly kind: "title" | "place" | "quote" | "prose" | "line";
  readonly text: string;
}

const LIST = new Intl.ListFormat("en-GB");

export function titleOf({ title, otherCount }: Story): string {
  return otherCount === 0
    ? `${title}.`
    : `${title} (${counted(otherCount, "more write")} like it).`;
}

/** A sentence, and the lines for the request file that follow it. */
type Proposal = readonly [sentence: string, lines: readonly string[]];

function linesWord(lines: readonly string[]): string {
  return lines.length === 1 ? "this line" : "these lines";
}

/** The `@undone`, `@allow` and `@ignore` lines that together would accept the finding. */
export function proposalsOf({ undone = [], allow, ignore = [] }: Story): readonly Proposal[] {
  const allowed =
    allow === undefined ? [] : [{ lines: [allow.line], above: LIST.format(allow.above) }];
  const isLost = undone.length > 0 && allow !== undefined;
  const accept = `If you accept that, ${undone.length > 0 ? "also put" : "put"}`;
  const proposed = (opening: string, groups: typeof ignore): readonly Proposal[] =>
    groups.map(({ lines, above }, index) => [
      `${index === 0 ? opening : "Also put"} ${linesWord(lines)} above ${above}:`,
      lines,
    ]);
  return [
    ...proposed("If this means that the write was rightly undone, put", undone),
    ...proposed(isLost ? `The write is then lost. ${accept}` : accept, [...allowed, ...ignore]),
  ];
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
    ...optional("quote", request && `> ${request}`),
    ...optional("quote", reply && `< ${reply}`),
  ];
  return [
    { kind: "title", text: titleOf(story) },
    ...story.sent.flatMap((sent, index) =>
      // A retry repeats the request.
      sent.request !== "" && sent.request === story.sent[index - 1]?.request
        ? optional("quote", sent.reply && `< ${sent.reply} (to a retry)`)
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
    ...proposalsOf(story).flatMap(([text, lines]) => [
      ...optional("prose", text),
      ...lines.flatMap((line) => optional("line", line)),
    ]),
  ];
}

/** For formats without a layout of their own. The format must escape them. */
export function storyTexts({ stories = [] }: Pick<VerdictDocument, "stories">): readonly string[] {
  return stories
    .flatMap(storyLines)
    .map(({ kind, text }) => (kind === "quote" || kind === "line" ? `  ${text}` : text));
}
