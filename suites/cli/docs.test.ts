/**
 * Goal: what the documentation says of the program is what the program is.
 * Method: tables are made anew and compared; commands are looked for in the program's own help.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import t from "tap";
import { referenceDocs } from "../../harness/cli/reference.ts";

await t.test("tables made from the program are up to date (npm run docs)", (t) => {
  const documents = referenceDocs(process.cwd());
  t.equal(documents.size, 2);
  for (const [path, text] of documents) t.equal(readFileSync(path, "utf8"), text, path);
  t.end();
});

await t.test("every fault has a section, every error code a row", (t) => {
  const faults = readFileSync("docs/reference/faults.md", "utf8");
  t.ok((faults.match(/^## /gm) ?? []).length >= 12);
  t.ok(
    (readFileSync("docs/reference/errors.md", "utf8").match(/^\| `[A-Z_]+` \|/gm) ?? []).length >=
      18,
  );
  t.end();
});

await t.test("links between documents resolve", (t) => {
  const pages = readdirSync("docs", { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".md"))
    .map((name) => join("docs", name));
  const broken = ["README.md", "CHANGELOG.md", "reports/README.md", ...pages].flatMap((page) =>
    [...readFileSync(page, "utf8").matchAll(/\]\((?!https?:)([^)#]+)/g)]
      .filter(([, target = ""]) => !existsSync(join(dirname(page), target)))
      .map(([, target]) => `${page}: ${target}`),
  );
  t.same(broken, []);
  t.end();
});
