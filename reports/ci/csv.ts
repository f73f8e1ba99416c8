/**
 * Renders a command's results as CSV, with one row for each test case and for each cluster of a
 * suite. An empty figure was not measured. The `bed` column names the test bed: the environment that the run used.
 */

import { inUnit } from "../model/experiment.ts";
import { caveatText, figuresOf, type RunFigures } from "../model/figures.ts";
import { groupBy } from "../model/lists.ts";
import { labelOf } from "../model/series.ts";
import { csvField } from "../support/escape.ts";
import { casesOf } from "./cases.ts";
import type { RunSummary, TestCase } from "./summary.ts";

type Column = (test: TestCase & Partial<RunFigures>) => string | number | null | undefined;

const COLUMNS: readonly (readonly [string, Column])[] = [
  ["scenario", ({ group, run }) => run?.verdict.vary?.scenario ?? group],
  ["case", ({ name }) => name],
  ["verdict", ({ status }) => status],
  ["title", ({ run }) => run?.title],
  ["bed", ({ run }) => run?.verdict.bed],
  ["level", ({ run }) => run?.verdict.level],
  ["seed", ({ run }) => run?.verdict.seed],
  ["active_site", ({ run }) => run?.activeSite],
  ["downtime_ms", ({ downtimeMs }) => downtimeMs],
  ["redundancy_ms", ({ redundancyMs }) => redundancyMs],
  ["availability", ({ availability }) => availability],
  ["write_p50_ms", ({ writeP50Ms }) => writeP50Ms],
  ["fault_write_p99_ms", ({ faultWriteP99Ms }) => faultWriteP99Ms],
  ["lost_writes", ({ lostWrites }) => lostWrites],
  ["why", ({ why }) => why.join("; ")],
  ["notes", ({ caveats }) => caveats?.map(caveatText).join("; ")],
  ["replay", ({ replay }) => replay],
  ["record", ({ run }) => run?.record],
  ["peak_divergence_blocks", ({ peakBlocks }) => peakBlocks],
  ["false_failovers", ({ run }) => run?.verdict.falseFailovers],
  ["own_calls_gap_ms", ({ ownGapMs }) => ownGapMs],
  ["redundancy_losses", ({ redundancyLosses }) => redundancyLosses],
  ["failed_requests", ({ failedRequests }) => failedRequests],
  ["recovery_lag_ms", ({ lagMs }) => lagMs],
];

const UNIT_WORDS: Readonly<Record<string, string>> = { "%": "percent", B: "bytes", "/s": "per_s" };

export function renderCsv(summary: RunSummary): string {
  const columns = [...COLUMNS, ...settingColumns(summary)];
  const header = columns.map(([name]) => csvField(name));
  const rows = [...casesOf(summary), ...clusterCases(summary)].map((test) => {
    const row = { ...test, ...(test.run && figuresOf(test.run.verdict)) };
    return columns.map(([, read]) => csvField(read(row)));
  });
  return [header, ...rows].map((row) => `${row.join(",")}\r\n`).join("");
}

/** The cases of a suite are its assertions, which have no figures. */
function clusterCases({ command, runs }: RunSummary): readonly TestCase[] {
  if (command !== "suite") return [];
  return runs.map((run) => {
    const { scenario, verdict: status, replay } = run.verdict;
    const why = figuresOf(run.verdict).reasons;
    return { group: run.test?.file ?? scenario, name: labelOf(run), status, why, replay, run };
  });
}

/** A column for each varied setting, in the unit of its first value. `level` has one already. */
function settingColumns({ runs }: RunSummary): readonly (readonly [string, Column])[] {
  const settings = runs.flatMap(({ verdict }) => verdict.vary?.settings ?? []);
  const taken = new Set(COLUMNS.map(([name]) => name));
  return [...groupBy(settings, ({ name }) => name)].flatMap(([name, values]) => {
    if (name === "level") return [];
    const unit = values.find((value) => value.unit !== undefined)?.unit;
    let title = columnName(name, unit);
    while (taken.has(title)) title = `vary_${title}`;
    taken.add(title);
    const read: Column = ({ run }) => {
      const setting = run?.verdict.vary?.settings.find((own) => own.name === name);
      return setting && (inUnit(setting, unit).value ?? setting.text);
    };
    // The released `_kbps` reads as kilobits, so that column has a second name.
    const titles = new Set([title, title.replace(/_kbps$/, "_kilobytes_per_s")]);
    return [...titles].map((own) => [own, read] as const);
  });
}

/** Such as `failure_timeout_ms` or `steps_0_for_ms`. */
function columnName(setting: string, unit: string | undefined): string {
  const words = setting
    .replaceAll(/(?<=[a-z])[A-Z]/g, "_$&")
    .replaceAll(".", "_")
    .toLowerCase();
  if (unit === undefined) return words;
  return `${words.replace(/_(ms|us|percent|bytes)$/, "")}_${UNIT_WORDS[unit] ?? unit}`;
}
