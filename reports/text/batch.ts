/** Renders the summary of many runs of one scenario, each with another seed, for the terminal. */

import type { Summary } from "../../harness/check/shared/stats.ts";
import { WORST_FIRST } from "../../harness/check/verdict.ts";
import { protectionLevelOf } from "../../harness/record/level.ts";
import type { BatchSummary, Timings } from "../model/batch.ts";
import { clipped, msFigure, whole } from "../model/format.ts";
import { stageKeys, stageLabel } from "../model/stages.ts";
import { plainText } from "../support/escape.ts";
import { type Screen, wrap } from "../support/screen.ts";
import { seedLines, verdictWord } from "./verdict.ts";

const LABEL_WIDTH = 24;

export function renderBatch(summary: BatchSummary, screen: Screen): string {
  const { n, counts, scenario, bed, verdict, results, judged } = summary;
  const numbers = WORST_FIRST.map((name) => `${counts[name]} ${name}`).join(", ");
  const remark = (count: number, text: string): string[] =>
    count > 0 ? [`  ${count} ${text}`] : [];
  const total = (found: number, checked: number): string =>
    `${checked + found === 0 ? "unknown" : found} (checked in ${checked} of ${n} runs)`;
  const bad = results.filter((run) => run.verdict !== "pass");
  const lines = [
    `${verdictWord(verdict, screen)}  ${plainText(scenario)}, bed ${bed}: n = ${n}: ${numbers}`,
    ...[summary.tested && `exercised ${summary.tested}`, summary.failovers]
      .flatMap((text) => (text === undefined ? [] : wrap(plainText(text), screen.width - 2)))
      .map((line) => `  ${line}`),
    "",
    ...(summary.byActiveSite.length === 0 ? timingTable("ms", summary) : []),
    ...summary.byActiveSite.flatMap((part) => timingTable(`ms, active site ${part.site}`, part)),
    "  write latency: p50 over the runs' p50, p95 and max of the worst run",
    `  downtime: each run's longest; ${summary.endless} never ended and count as infinite`,
    ...remark(summary.coarse, "measured coarsely, counted at the upper bound"),
    ...remark(summary.overloaded, "ran on an overloaded machine"),
    ...remark(summary.exempt, "exempt from a gate flag"),
    ...remark(summary.unavailableByDesign, "unavailable by design for some time"),
    ...remark(summary.violatedAsExpected, "with a check that was violated as expected"),
    `  lost acknowledged writes: ${total(summary.lost, judged.lost)}`,
    ...remark(summary.givenUp, "of them given up by a resolution or promotion"),
    ...(protectionLevelOf(summary) === null
      ? [`  diverged keys or digests: ${total(summary.silentBlocks, judged.silentBlocks)}`]
      : [`  undetected block mismatches: ${total(summary.silentBlocks, judged.silentBlocks)}`]),
    `  proxy ${summary.proxy}, Faultline ${summary.commit}`,
    ...seedLines(bad, screen),
  ];
  return `${lines.join("\n")}\n`;
}

function timingTable(heading: string, timings: Timings): readonly string[] {
  const isStaged = Object.values(timings.stages).some(({ n }) => n > 0);
  const stages = new Map(isStaged ? Object.entries(timings.stages) : []);
  return [
    `  ${heading.padEnd(LABEL_WIDTH)}runs      p50      p95      max`,
    tableRow("downtime", timings.interruptionMs),
    ...stageKeys([timings.stages]).flatMap((key) => {
      const stage = stages.get(key);
      return stage === undefined ? [] : tableRow(`  ${plainText(stageLabel(key))}`, stage);
    }),
    tableRow(
      timings.isCold === true ? "write, before (cold)" : "write, before a fault",
      timings.calmWriteMs,
    ),
    ...(timings.peakBlocks.n === 0
      ? []
      : [tableRow("peak divergence, blocks", timings.peakBlocks, whole)]),
    "",
  ];
}

function tableRow(label: string, { n, p50, p95, max }: Summary, figure = msFigure): string {
  const word = (value: number): string =>
    value === Number.POSITIVE_INFINITY ? "no end" : figure(value);
  const cells = [p50, p95, max].map((value) =>
    (value === null ? "unknown" : word(value)).padStart(9),
  );
  return `  ${clipped(label, LABEL_WIDTH).padEnd(LABEL_WIDTH)}${String(n).padStart(4)}${cells.join("")}`;
}
