/** GitHub's workflow commands, which mark the line of a request file that a failure is about. */
import { basename, isAbsolute, relative, sep } from "node:path";
import { storyLines } from "../model/stories.ts";
import { plainText } from "../support/escape.ts";
import type { RunSummary } from "./summary.ts";

/** GitHub shows this many errors of one step. */
const ANNOTATIONS_MAX = 10;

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
      const path = relative(workspace, verdict.requestFile ?? name);
      const file =
        path.startsWith("..") || isAbsolute(path) ? basename(path) : path.replaceAll(sep, "/");
      const fields = { file, line, title: `Faultline: ${story.check}` };
      const place = Object.entries(fields)
        .map(([key, value]) => `${key}=${encoded(plainText(value), /[%:,]/g)}`)
        .join(",");
      const message = storyLines(story).map(({ text }) => plainText(text));
      if (!lines.has(place))
        lines.set(place, `::error ${place}::${encoded(message.join("\n"), /[%\n]/g)}\n`);
    }
  }
  return [...lines.values()].slice(0, ANNOTATIONS_MAX).join("");
}
