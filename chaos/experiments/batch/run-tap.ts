/** Runs a user's tap files and collects their assertions and run folders. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { execa } from "execa";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { TestCase } from "../../../reports/ci/summary.ts";
import { OUT_VARIABLE } from "../../run/suite/options.ts";
import { casesFromTap } from "./tap-results.ts";
import type { Place } from "./types.ts";

export interface TapRun {
  /** Undefined if a signal ended tap. */
  readonly exitCode: number | undefined;
  readonly tests: readonly TestCase[];
  /** The run folders that the files created. */
  readonly fresh: readonly string[];
}

export async function runTap(
  tap: string,
  files: readonly string[],
  options: { readonly out: string; readonly isRaw: boolean },
  place: Place,
): Promise<TapRun> {
  const { isRaw } = options;
  const out = resolve(place.cwd, options.out);
  const runs = join(out, "runs");
  const before = new Set(runsIn(runs));
  const { NODE_OPTIONS: _hooks, ...env } = place.env;
  // Raw TAP is read from stdout: with --output-file, tap 21 prints every line of it twice.
  const scratch = mkdtempSync(join(tmpdir(), "faultline-tap-"));
  const raw = join(scratch, "raw.tap");
  const output = isRaw ? "--reporter=tap" : `--output-file=${raw}`;
  const args = [tap, "--disable-coverage", output, ...files];
  const result = await execa(process.execPath, args, {
    cwd: place.cwd,
    env: { ...env, [OUT_VARIABLE]: out },
    extendEnv: false,
    stdio: ["inherit", isRaw ? ["inherit", "pipe"] : "inherit", "inherit"],
    reject: false,
    cancelSignal: place.signal,
    forceKillAfterDelay: 5_000,
  });
  const text = existsSync(raw) ? readFileSync(raw, "utf8") : (result.stdout ?? "");
  rmSync(scratch, { recursive: true, force: true });
  const tests = casesFromTap(`${text}\n`);
  const fresh = runsIn(runs)
    .filter((name) => !before.has(name))
    .map((name) => join(runs, name));
  return { exitCode: result.exitCode, tests, fresh };
}

/** @throws UsageError if tap is not installed */
export function tapIn(cwd: string): string {
  try {
    const find = createRequire(join(cwd, "package.json"));
    return find.resolve("tap/package.json").replace(/package\.json$/, "dist/esm/run.mjs");
  } catch {
    // tap is an optional peer dependency.
    throw new UsageError("tap is not installed here", "Run: npm install --save-dev tap");
  }
}

function runsIn(folder: string): readonly string[] {
  if (!existsSync(folder)) return [];
  return readdirSync(folder)
    .filter((name) => name !== "latest" && !name.startsWith("."))
    .sort();
}
