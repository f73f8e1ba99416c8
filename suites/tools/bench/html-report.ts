/** Time and size of the HTML report of a long run, made by repeating a simulated run's record. */
import { execFileSync } from "node:child_process";
import { appendFileSync, cpSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readEvents, readHistory } from "../../../harness/record/reader.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { ndjson } from "../../reports/sample-runs.ts";
import { launchBrowser, openFile } from "../../support/browser.ts";
import type { Bench } from "./bench.ts";
import { type FigureOptions, fact, figure, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const TARGETS = [
  { operations: 100_000, megabytes: 5, writeMs: 5_000, openMs: 2_000 },
  { operations: 1_000_000, megabytes: 10, writeMs: null, openMs: null },
];

export function htmlReport(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (out) => {
    faultline("run", "level2/hang-active", "--bed", "sim", "--seed", "1", "--out", out);
    const rows: Row[] = [];
    for (const { operations, megabytes, writeMs, openMs } of TARGETS) {
      const name = `report of ${operations.toLocaleString("en-US")} operations`;
      bench.say(name);
      const [folder, file] = [join(out, "long"), join(out, "report.html")];
      repeatRun(join(out, "runs/latest"), folder, operations);
      const rounds = bench.count(3, 10);
      const written = Array.from({ length: rounds }, () => faultline("report", folder, "-o", file));
      const size = statSync(file).size / 1e6;
      rows.push(
        figure(`${name}: write, whole process`, written, within(writeMs)),
        fact(`${name}: size`, `${size.toFixed(2)} MB`, {
          target: `≤ ${megabytes} MB`,
          isMet: size <= megabytes,
        }),
        figure(
          `${name}: load and paint in a new Chromium tab`,
          await openTimes(file, rounds),
          within(openMs),
        ),
      );
    }
    return rows;
  });
}

function within(atMost: number | null): FigureOptions {
  return { unit: "ms", bounds: atMost === null ? [] : [{ of: "max", atMost }] };
}

/** Returns the elapsed milliseconds. */
function faultline(...args: readonly string[]): number {
  const start = performance.now();
  const bin = join(packageRoot(), "harness/cli/bin.js");
  execFileSync(process.execPath, [bin, ...args], { stdio: "pipe", timeout: 120_000 });
  return performance.now() - start;
}

/** Events and faults are repeated too, so the timeline grows with the history. */
function repeatRun(source: string, target: string, operations: number): void {
  const { lines } = readHistory(join(source, RUN_FILES.history));
  const history = lines.filter((line) => "op" in line);
  const events = readEvents(join(source, RUN_FILES.events)).lines.filter(
    ({ what }) => what !== "teardown" && what !== "audit",
  );
  const perRound = history.filter(({ type }) => type === "invoke").length;
  const periodUs = Math.max(...events.map(({ at }) => at));
  const [historyFile, eventFile] = [
    join(target, RUN_FILES.history),
    join(target, RUN_FILES.events),
  ];
  cpSync(join(source, RUN_FILES.verdict), join(target, RUN_FILES.verdict));
  writeFileSync(historyFile, ndjson(lines.slice(0, 1)));
  writeFileSync(eventFile, "");
  for (let round = 0; round * perRound < operations; round += 1) {
    const later = (at: number): number => at + round * periodUs;
    appendFileSync(
      historyFile,
      ndjson(
        history.map((line) => ({ ...line, at: later(line.at), op: line.op + round * perRound })),
      ),
    );
    appendFileSync(
      eventFile,
      ndjson(events.map((event) => ({ ...event, at: later(event.at), atInjectUs: undefined }))),
    );
  }
}

async function openTimes(file: string, rounds: number): Promise<readonly number[]> {
  const browser = await launchBrowser();
  try {
    const times: number[] = [];
    while (times.length < rounds) {
      const start = performance.now();
      const { page } = await openFile(browser, file);
      await page.screenshot();
      times.push(performance.now() - start);
      await page.close();
    }
    return times;
  } finally {
    await browser.close();
  }
}
