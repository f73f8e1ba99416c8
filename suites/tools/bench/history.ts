/** What `faultline report` costs on 1,000 builds against 100, the start of Node included. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { encodeHistory } from "../../../chaos/experiments/batch/history-file.ts";
import { encodeSummary } from "../../../chaos/experiments/batch/summary-file.ts";
import { sampleBuild } from "../../reports/sample-builds.ts";
import { PEAK } from "./checker.ts";
import { fact, type Row } from "./row.ts";

const LIMITS = { ratio: 12, peakMb: 400 } as const;
const KINDS = [
  { name: "small summaries", scenarios: 100, encode: encodeHistory },
  { name: "whole summaries", scenarios: 20, encode: encodeSummary },
] as const;

interface Rendered {
  readonly seconds: number;
  readonly peakMb: number;
  readonly isDamageLeftOut: boolean;
}

export async function history(): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const kind of KINDS) {
    const few = await render(100, kind);
    const { seconds, peakMb, isDamageLeftOut } = await render(1_000, kind);
    const ratio = seconds / few.seconds;
    const what = `1,000 ${kind.name} of ${kind.scenarios} scenarios`;
    rows.push(
      fact(`Time, ${what}`, `${seconds.toFixed(1)} s, ${ratio.toFixed(1)} times that of 100`, {
        target: `≤ ${LIMITS.ratio} times`,
        isMet: ratio <= LIMITS.ratio,
      }),
      fact(`Peak memory, ${what}`, `${peakMb.toFixed(0)} MB`, {
        target: `< ${LIMITS.peakMb} MB`,
        isMet: peakMb < LIMITS.peakMb,
      }),
      fact("… a damaged one is named and left out", isDamageLeftOut ? "yes" : "no", {
        target: "yes",
        isMet: isDamageLeftOut,
      }),
    );
  }
  return rows;
}

async function render(
  count: number,
  { scenarios, encode }: (typeof KINDS)[number],
): Promise<Rendered> {
  const folder = mkdtempSync(join(tmpdir(), "faultline-history-"));
  try {
    for (let index = 0; index < count; index += 1)
      writeFileSync(join(folder, `${index}.json`), encode(sampleBuild(index, scenarios)));
    writeFileSync(join(folder, "cut.json"), encode(sampleBuild(count, scenarios)).slice(0, 500));
    const output = join(folder, "history.html");
    const hook = `--import=data:text/javascript,${encodeURIComponent(PEAK)}`;
    const args = [hook, "harness/cli/bin.js", "report", folder, "--output", output];
    const { stderr, stdio, durationMs } = await execa(process.execPath, args, {
      reject: false,
      stdio: ["ignore", "ignore", "pipe", "pipe"],
    });
    const title = `History of ${count.toLocaleString("en-US")} builds`;
    return {
      seconds: durationMs / 1_000,
      peakMb: (Number(stdio[3]) * 1_024) / 1_000_000,
      isDamageLeftOut: stderr.includes("cut.json") && readFileSync(output, "utf8").includes(title),
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
