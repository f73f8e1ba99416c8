/**
 * Builds, then runs a program from suites/tools. `bench` measures the figures in the README and docs/,
 * and `campaign` runs seeds. Both write docs/internals/measurements.md.
 *
 * Usage: node .config/measure.mjs bench|campaign|mutants [option ...]
 *
 * `--help` prints the program's header comment.
 */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = join(dirname(fileURLToPath(import.meta.url)), "..");
const BROKEN = 3;
const [PROGRAM, ...OPTIONS] = process.argv.slice(2);

if (OPTIONS.includes("--help")) {
  const source = readFileSync(join(ROOT, "suites/tools", PROGRAM, "main.ts"), "utf8");
  const [said] = source.split("*/");
  process.stdout.write(`${said.replace(/^\/?\*\*?\n?| \* ?/gm, "").trim()}\n`);
  process.exit(0);
}
for (const args of [
  [join(ROOT, ".config/build.mjs")],
  [join(ROOT, "dist/suites/tools", PROGRAM, "main.js"), ...OPTIONS],
]) {
  const { status } = spawnSync(process.execPath, args, { cwd: ROOT, stdio: "inherit" });
  if (status !== 0) process.exit(status ?? BROKEN);
}
