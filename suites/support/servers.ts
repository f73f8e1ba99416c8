/** Runs the command line against real servers, from a folder outside the checkout. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import type { Test } from "tap";
import { findServers } from "../../chaos/cli/start/doctor/diagnose.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { packageRoot } from "../../harness/support/package-paths.ts";

export const BIN = join(packageRoot(), "harness/cli/bin.js");
const servers = await findServers(process.env);

/** Options for `t.test`. With FAULTLINE_REQUIRE_TOOLS=1 a missing server fails the test. */
export function needs(system: string): { skip: string | false; timeout: number } {
  const missing = servers.find(({ name, state }) => name === system && state !== "ok");
  const isRequired = process.env["FAULTLINE_REQUIRE_TOOLS"] === "1";
  return { skip: !isRequired && (missing?.found ?? false), timeout: 180_000 };
}

/** A user's project that holds the guide's adapter as `redis-wait.mjs`. */
export function userProject(t: Test, edit = (source: string): string => source): string {
  const folder = mkdtempSync(join(tmpdir(), "adapter project-"));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(join(packageRoot(), "node_modules/ioredis"), join(folder, "node_modules/ioredis"));
  symlinkSync(packageRoot(), join(folder, "node_modules/faultline"));
  const guide = readFileSync(join(packageRoot(), "docs/guides/adapters.md"), "utf8");
  const example = guide.split("\n## ").find((it) => it.startsWith("An example")) ?? "";
  const pieces = [...example.matchAll(/```js\n(.*?)```/gs)].map(([, code]) => code);
  writeFileSync(join(folder, "redis-wait.mjs"), edit(pieces.join("\n")));
  return folder;
}

export async function nodeIn(cwd: string, ...args: readonly string[]): Promise<string> {
  const command = ["-u", "NODE_OPTIONS", process.execPath, ...args];
  const { stdout, stderr, timedOut } = await execa("env", command, {
    cwd,
    reject: false,
    timeout: 500_000,
  });
  if (stdout === "" || timedOut) throw new Error(`no result: ${stderr}`);
  return stdout;
}

export async function runIn(cwd: string, words: string): Promise<VerdictDocument> {
  return JSON.parse(
    await nodeIn(cwd, BIN, "run", ...words.split(" "), "--json"),
  ) as VerdictDocument;
}

/** What did not pass, leaving out a downtime that a busy machine could not measure. */
export function problemsOf({ checks, broken }: VerdictDocument): readonly unknown[] {
  if (broken !== null) return [broken];
  return checks.filter(
    ({ name, verdict }) => verdict === "fail" || (verdict === "unknown" && name !== "recovery"),
  );
}
