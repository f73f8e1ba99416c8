/** GitHub's workflow commands, which mark the line of a request file that a failure is about. */
import { basename, dirname, isAbsolute, join, relative, sep } from "node:path";
import type { Story } from "../../harness/record/story.ts";
import { adviceLines, findingLines, type StoryLine } from "../model/stories.ts";
import { plainText } from "../support/escape.ts";
import type { RunSummary } from "./summary.ts";

/** The only other file whose lines a story can name. It lies beside the request file. */
const SETUP_FILE = "setup.http";
/** GitHub shows this many errors of one step. */
const ANNOTATIONS_MAX = 10;
/** GitHub's runner cuts a message after this many characters. */
const MESSAGE_LENGTH_MAX = 4_096;

/** Shortens the longest lines until the text fits. Lines that still do not fit are dropped. */
function fitted(lines: readonly StoryLine[], room: number): string {
  const texts = lines.map(({ text }) => plainText(text));
  let width = room;
  const lengthOf = (): number =>
    texts.reduce((sum, { length }) => sum + Math.min(length, width) + 1, -1);
  while (width > 1 && lengthOf() > room) width -= 1;
  const cut = texts.map((text) => (text.length > width ? `${text.slice(0, width - 1)}…` : text));
  return cut.join("\n").slice(0, room);
}

/** The advice comes last, so the exchanges must leave room for it. */
function messageFor(story: Story): string {
  const advice = fitted(adviceLines(story), MESSAGE_LENGTH_MAX / 2);
  return `${fitted(findingLines(story), MESSAGE_LENGTH_MAX - advice.length - 1)}\n${advice}`;
}

function encoded(text: string, reserved: RegExp): string {
  return text.replace(reserved, (character) => encodeURIComponent(character));
}

/**
 * One for each check and line, however many runs have failed there.
 * @param workspace the root of the repository
 */
export function renderAnnotations({ runs, command }: RunSummary, workspace: string): string {
  const lines = new Map<string, string>();
  // A suite may expect a run to fail.
  for (const { verdict } of command === "suite" ? [] : runs) {
    for (const story of verdict.stories ?? []) {
      const [, name = "", line = "1"] = /^(.*):(\d+)$/.exec(story.at) ?? [];
      const { requestFile = name } = verdict;
      const marked = name === SETUP_FILE ? join(dirname(requestFile), name) : requestFile;
      const path = relative(workspace, marked);
      const file =
        path.startsWith("..") || isAbsolute(path) ? basename(path) : path.replaceAll(sep, "/");
      const fields = { file, line, title: `Faultline: ${story.check}` };
      const place = Object.entries(fields)
        .map(([key, value]) => `${key}=${encoded(plainText(value), /[%:,]/g)}`)
        .join(",");
      if (!lines.has(place))
        lines.set(place, `::error ${place}::${encoded(messageFor(story), /[%\n]/g)}\n`);
    }
  }
  return [...lines.values()].slice(0, ANNOTATIONS_MAX).join("");
}
