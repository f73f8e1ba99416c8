/** Prints the newest changes of a history, so that a CI log shows them. */
import { changesIn, nameOfBuild } from "../history/changes.ts";
import type { Trend } from "../history/trends.ts";
import { plainText } from "../support/escape.ts";
import { type Screen, wrap } from "../support/screen.ts";

const CHANGES_MAX = 10;

export function renderChanges(trends: readonly Trend[], { width }: Screen): string {
  const changes = changesIn(trends);
  const lines = changes
    .slice(0, CHANGES_MAX)
    .flatMap(({ trend, text, build }) => [
      ...wrap(plainText(`${trend.scenario}: ${nameOfBuild(build)}`), width),
      ...wrap(plainText(text), width - 2).map((line) => `  ${line}`),
    ]);
  if (changes.length > CHANGES_MAX)
    lines.push(`The page has ${changes.length - CHANGES_MAX} more.`);
  return lines.map((line) => `${line}\n`).join("");
}
