/** The measurements as docs/measurements.md. */
import type { Row } from "./row.ts";

export interface MeasuredGroup {
  readonly title: string;
  readonly rows: readonly Row[];
  readonly seconds: number;
  /** Load average over a minute. */
  readonly loadBefore: number;
  readonly loadAfter: number;
}

/** @param conditions a sentence with the command, date, commit and hardware */
export function renderGroup(group: MeasuredGroup, conditions: string): string {
  const { title, seconds, loadBefore, loadAfter, rows } = group;
  const load = `${loadBefore.toFixed(2)} before, ${loadAfter.toFixed(2)} after`;
  return [
    `## ${title}`,
    "",
    conditions,
    `Took ${seconds.toFixed(0)} s; load average ${load}.`,
    "",
    "| Measurement | Result | Target | Status |",
    "|---|---|---|---|",
    ...rows.map(renderRow),
  ].join("\n");
}

function renderRow({ what, found, target, missed }: Row): string {
  const isAimed = target !== "";
  const verdict = missed.length > 0 ? `**missed**: ${missed.join(", ")}` : isAimed ? "met" : "";
  const cells = [what, found, isAimed ? target : "–", verdict];
  return `| ${cells.map((cell) => cell.replaceAll("|", "/").replaceAll("\n", " ")).join(" | ")} |`;
}
