/** Compares `faultline check` on Jepsen histories with the same histories as NDJSON. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { median } from "simple-statistics";
import { generateHistory } from "../../harness/check/generated-history.ts";
import { toJepsen } from "../../harness/check/jepsen-writer.ts";
import type { Bench } from "./bench.ts";
import type { CheckerRow } from "./checker.ts";

const HISTORIES = 102;
const RATIO_MAX = 1.5;
/** Shaped like Jepsen's etcd test: one register, five clients, five values, many timeouts. */
const SHAPE = {
  kind: "register",
  keys: 1,
  operations: 85,
  clients: 5,
  values: 5,
  infoShare: 0.15,
  casShare: 0.3,
  deleteShare: 0,
} as const;

export function jepsenRows(bench: Bench): readonly CheckerRow[] {
  const folder = mkdtempSync(join(tmpdir(), "faultline-jepsen-"));
  try {
    const native = writeHistories(folder, "ndjson");
    return (["log", "edn"] as const).map((form) => {
      const paths = writeHistories(folder, form);
      const rounds = bench.count(5, 15);
      const ratio = median(Array.from({ length: rounds }, () => timeMs(paths) / timeMs(native)));
      return {
        what: `check ${HISTORIES} Jepsen histories (.${form}) in one call`,
        found: `${ratio.toFixed(2)} × the time for NDJSON (median of ${rounds})`,
        target: `≤ ${RATIO_MAX} ×`,
        missed: ratio > RATIO_MAX ? [`by ${(ratio - RATIO_MAX).toFixed(2)}`] : [],
      };
    });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function writeHistories(folder: string, form: "ndjson" | "log" | "edn"): readonly string[] {
  return Array.from({ length: HISTORIES }, (_, seed) => {
    const lines = generateHistory({ ...SHAPE, seed });
    const path = join(folder, `${seed}.${form}`);
    const text =
      form === "ndjson"
        ? lines.map((line) => JSON.stringify(line)).join("\n")
        : toJepsen(lines, form);
    writeFileSync(path, text);
    return path;
  });
}

/** Throws unless every history passes. */
function timeMs(paths: readonly string[]): number {
  const start = performance.now();
  execFileSync(process.execPath, ["harness/cli/bin.js", "check", "--json", ...paths]);
  return performance.now() - start;
}
