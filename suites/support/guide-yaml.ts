/** Lets a test run the files that a guide prints. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { packageRoot } from "../../harness/support/package-paths.ts";

/** The guide's YAML block that starts with this line. */
export function yamlInGuide(guide: string, firstLine: string): string {
  const page = readFileSync(join(packageRoot(), "docs/guides", guide), "utf8");
  const block = page.split("```").find((text) => text.startsWith(`yaml\n${firstLine}\n`));
  if (block === undefined) throw new Error(`${guide} has no block that starts with ${firstLine}`);
  return block.slice("yaml\n".length);
}
