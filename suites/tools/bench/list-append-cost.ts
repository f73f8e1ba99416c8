/** Parses and checks one history in a fresh process. Arguments: file, isolation level, budget. */
import { readFileSync } from "node:fs";
import { checkHistory } from "../../../harness/check/history/check-history.ts";
import { parseHistory } from "../../../harness/check/history/formats.ts";
import { ISOLATION_LEVELS } from "../../../harness/check/transactions/anomalies.ts";

export interface Cost {
  readonly verdict: string;
  readonly parseMs: number;
  readonly checkMs: number;
  readonly peakMB: number;
}

/** CPU time of all threads, so that other work on the machine does not count. */
function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

const [file = "", level, budget] = process.argv.slice(2);
const text = readFileSync(file, "utf8");
const began = cpuMs();
const history = parseHistory(text, file, "list-append");
const parsed = cpuMs();
const { verdict } = checkHistory(history, {
  model: "list-append",
  isolation: ISOLATION_LEVELS.find((known) => known === level),
  budgetMs: Number(budget),
});
const cost: Cost = {
  verdict,
  parseMs: parsed - began,
  checkMs: cpuMs() - parsed,
  peakMB: process.resourceUsage().maxRSS / 1_000,
};
process.stdout.write(JSON.stringify(cost));
