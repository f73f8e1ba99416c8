/**
 * Renders the summary of a campaign for the terminal. A campaign runs random fault plans over many
 * seeds. Its marks are coverage points: rare branches of the protocol that it should reach.
 */
import { describeTally } from "../../harness/check/fault-tally.ts";
import { isSimulated } from "../../harness/record/beds.ts";
import { type CampaignSummary, scenarioOf, seedsDone } from "../model/campaign.ts";
import { plainText } from "../support/escape.ts";
import { type Screen, wrap } from "../support/screen.ts";
import { seedLines, verdictWord } from "./verdict.ts";

const LABEL = 13;

export function renderCampaign(summary: CampaignSummary, screen: Screen): string {
  const { verdict, level, seeds, speed, marks, marksMissed } = summary;
  const { failures, broken, unknown } = summary;
  const bad = [...failures, ...broken, ...unknown];
  const row = (label: string, text: string): readonly string[] =>
    wrap(text, Math.max(20, screen.width - LABEL)).map(
      (line, index) => `  ${(index === 0 ? label : "").padEnd(LABEL - 2)}${line}`,
    );
  const listed = Object.keys(marks).length;
  const { bed = "sim", system = `level ${level}` } = summary.subject ?? {};
  const title = plainText(`${scenarioOf(summary)}, bed ${bed}, ${system}`);
  const pace = `${speed.seedsPerSecond} seeds/s with ${speed.jobs} threads; ${speed.timesRealTimePerThread} × real time and ${speed.stepsPerSecondPerThread} steps/s a thread`;
  const faults = summary.faults && describeTally(summary.faults);
  const lines = [
    `${verdictWord(verdict, screen)}  ${title}: ${seedsDone(seeds, summary)}`,
    "",
    ...row("seeds", `${failures.length} fail, ${broken.length} broken, ${unknown.length} unknown`),
    ...(isSimulated(bed)
      ? [
          ...row("speed", pace),
          ...row("simulated", `${speed.simulatedHours || "under 0.1"} h in ${speed.tookSeconds} s`),
        ]
      : row("time", `${speed.tookSeconds} s, ${speed.jobs} at a time`)),
    ...(listed === 0
      ? []
      : row("marks", `${listed - marksMissed.length} of ${listed} rare branches reached`)),
    ...(marksMissed.length === 0 ? [] : row("missed", marksMissed.join(", "))),
    ...(faults ? row("faults", plainText(faults.ran)) : []),
    ...(faults?.missed ? row("never ran", plainText(faults.missed)) : []),
    ...(verdict === "pass" && summary.tested ? row("exercised", plainText(summary.tested)) : []),
    ...row("commit", summary.commit),
    ...seedLines(bad, screen),
  ];
  return `${lines.join("\n")}\n`;
}
