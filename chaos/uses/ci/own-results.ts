/**
 * Tells the result files of any release from other files, by their content. A result may replace
 * only the former: `--out .` and `--reporter` can name a file of the user's.
 */
import { readFileSync, statSync } from "node:fs";
import * as v from "valibot";

export const FOREIGN = "it exists, and is not a result of Faultline";

const sealedSchema = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({ command: v.picklist(["run", "sim", "suite"]), checksum: v.string() }),
);

/** The start of HTML, JUnit, Markdown and CSV. */
const OPENINGS = [
  /^<!doctype html>\n(?:.*\n){1,8}<title>.* · Faultline<\/title>\n/,
  /^<\?xml .*\n<testsuites name="faultline /,
  /^## faultline (?:run|sim|suite): [A-Z]+\n/,
  /^scenario,case,verdict,title,/,
];

/** Our TAP names no program. It is flat, starts with its plan, and names cases `group, name`. */
function isOwnTap(text: string): boolean {
  const [version, plan, ...rest] = text.trimEnd().split("\n");
  const points = rest.filter((line) => !line.startsWith("  "));
  return (
    version === "TAP version 14" &&
    plan === `1..${points.length}` &&
    points.every((line) => /^(?:not )?ok \d+ - .*, /.test(line))
  );
}

/**
 * False if writing to `path` loses nothing of the user's. That includes an empty file and a device.
 * @throws the file system's error if the file cannot be read
 */
export function isForeignFile(path: string): boolean {
  const stat = statSync(path, { throwIfNoEntry: false });
  if (stat === undefined || !stat.isFile() || stat.size === 0) return false;
  const text = readFileSync(path, "utf8").replaceAll("\r\n", "\n");
  if (OPENINGS.some((opening) => opening.test(text))) return false;
  return !isOwnTap(text) && !v.safeParse(sealedSchema, text).success;
}
