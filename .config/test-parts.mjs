/**
 * Divides the test files into parts. The tools that a quick or slow file needs decide its part, and
 * `.ci/run --part` installs only those. A long file's part is its folder.
 */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { lanesOf } from "./test-schedule.mjs";
import { tierOf, tiersFor } from "./test-tiers.mjs";

export const PARTS = ["sim", "hosts", "servers", "docker"];

export function longParts() {
  const { files } = tiersFor({}).find(({ name }) => name === "long");
  return [...new Set(files.map((file) => partOf(file.replace("suites/", ""))))];
}

const USES_DOCKER = /support\/(docker|browser)\.ts"/;
/** Every test that can do without a tool reads this variable. */
const USES_TOOL = /FAULTLINE_REQUIRE_TOOLS/;

/** The text of a test file, and of all that it imports from suites/. */
function sourcesOf(file, sources = new Map()) {
  if (sources.has(file) || !file.startsWith("suites/") || !existsSync(file)) return sources;
  const text = readFileSync(file, "utf8");
  sources.set(file, text);
  for (const [, target] of text.matchAll(/from "(\.[^"]+\.ts)"/g))
    sourcesOf(join(dirname(file), target), sources);
  return sources;
}

/** @param path of its source, below suites/ */
export function partOf(path) {
  if (tierOf(path) === "long") return path.split("/")[1];
  const text = [...sourcesOf(`suites/${path}`).values()].join("\n");
  const lanes = lanesOf(path);
  if (USES_DOCKER.test(text) || lanes.join() === "docker") return "docker";
  if (USES_TOOL.test(text)) return "servers";
  return lanes.length > 0 ? "hosts" : "sim";
}
