/** Reads the examples of the guides, so that tests run what users copy. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { packageRoot } from "../../harness/support/package-paths.ts";

/** The JavaScript block of `docs/guides/<guide>.md` that contains `text`. */
export function exampleIn(guide: string, text: string): string {
  const page = readFileSync(join(packageRoot(), "docs/guides", `${guide}.md`), "utf8");
  const blocks = [...page.matchAll(/^```js\n(.*?)^```/gms)].map(([, code = ""]) => code);
  const example = blocks.find((code) => code.includes(text));
  if (example === undefined) throw new Error(`${guide} has no example with ${text}`);
  return example;
}
